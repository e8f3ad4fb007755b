import path from 'node:path'
import type { BuildOptions, BuildResult, Metafile, OutputFile } from 'esbuild'

/** esbuild's `build`, with in-memory output. */
type Build = (options: BuildOptions & { write: false }) => Promise<BuildResult<{ write: false }>>

/** The esbuild namespace that serves the first pass's output from memory. */
const WRITTEN = 'countersign-written'

/**
 * Inlines all statically imported chunks into the entry module, because resolving and opening a
 * file takes longer than parsing its code. Each inlined chunk becomes a stub that re-exports from
 * the entry, so lazy chunks keep their imports. `banner` is the line at the top of every input
 * file.
 */
export async function inlineEagerChunks(
  files: readonly OutputFile[],
  { outputs }: Metafile,
  { banner, build }: { banner: string; build: Build },
): Promise<readonly { path: string; contents: Uint8Array | string }[]> {
  const names = new Map(Object.keys(outputs).map((file) => [path.basename(file), file]))
  const start = eagerFiles(outputs, names.get('index.mjs') ?? '')
  const text = new Map(files.map((file) => [path.basename(file.path), file.text]))
  const exports = [...start]
    .filter((name) => name !== 'index.mjs')
    .flatMap((name) =>
      (outputs[names.get(name) ?? '']?.exports ?? []).map((exported) => ({ name, exported })),
    )
    // Short aliases: there are hundreds of exports, and the minifier does not rename them.
    .map((each, index) => ({ ...each, merged: `_${index.toString(36)}` }))
  const entry = [
    "export * from './index.mjs'",
    ...exports.map(
      ({ name, exported, merged }) => `export { ${exported} as ${merged} } from './${name}'`,
    ),
  ].join('\n')
  const merged = await bundleWritten(build, entry, (name) =>
    start.has(name) ? (text.get(name) ?? '').replace(banner, '') : undefined,
  )
  return files.map((file) => {
    const name = path.basename(file.path)
    if (name === 'index.mjs') return { path: file.path, contents: `${banner}\n${merged}` }
    if (!start.has(name)) return file
    const reexports = exports.filter((each) => each.name === name)
    const list = reexports.map(({ exported, merged: from }) => `${from} as ${exported}`).join(',')
    return { path: file.path, contents: `export{${list}}from"./index.mjs";\n` }
  })
}

/** Names of the files that are loaded with the entry, itself included. */
function eagerFiles(outputs: Metafile['outputs'], entry: string): ReadonlySet<string> {
  const reached = reachedFrom(entry, outputs, (kind) => kind !== 'dynamic-import')
  return new Set([...reached].map((file) => path.basename(file)))
}

/** The outputs reachable from `start` through imports that `follow` accepts, including `start`. */
export function reachedFrom(
  start: string,
  outputs: Metafile['outputs'],
  follow: (kind: string, file: string) => boolean,
): ReadonlySet<string> {
  const reached = new Set([start])
  for (const file of reached) {
    for (const found of outputs[file]?.imports ?? []) {
      if (!found.external && follow(found.kind, found.path)) reached.add(found.path)
    }
  }
  return reached
}

async function bundleWritten(
  build: Build,
  entry: string,
  contentOf: (name: string) => string | undefined,
): Promise<string> {
  const { outputFiles } = await build({
    stdin: { contents: entry, loader: 'js', resolveDir: '/' },
    bundle: true,
    format: 'esm',
    minify: true,
    target: 'es2022',
    charset: 'utf8',
    platform: 'node',
    legalComments: 'none',
    write: false,
    logLevel: 'silent',
    plugins: [
      {
        name: 'written',
        setup(hooks) {
          hooks.onResolve({ filter: /^\.\// }, ({ path: to, kind }) =>
            kind === 'dynamic-import'
              ? { path: to, external: true }
              : { path: to.slice(2), namespace: WRITTEN },
          )
          hooks.onLoad({ filter: /.*/, namespace: WRITTEN }, ({ path: name }) => ({
            contents: contentOf(name) ?? '',
            loader: 'js',
          }))
        },
      },
    ],
  })
  return outputFiles[0]?.text ?? ''
}
