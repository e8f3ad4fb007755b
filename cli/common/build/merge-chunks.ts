import path from 'node:path'
import type { BuildOptions, BuildResult, Metafile } from 'esbuild'
import type { Compiled } from './cache.ts'

/** esbuild's `build`, with in-memory output. */
type Build = (options: BuildOptions & { write: false }) => Promise<BuildResult<{ write: false }>>

/** The esbuild namespace that serves the first pass's output from memory. */
const WRITTEN = 'countersign-written'

const ENTRY = 'index.mjs'

/** A minified import at the top of a chunk: the names, if it has any, and the file. */
const IMPORT = /\s*import(?:\{([^}]*)\}from)?"\.\/([^"]+)";/gy

/** A minified `import()` of a chunk. */
const LAZY_IMPORT = /import\("\.\/([^"]+)"\)/g

/** The variable of the merged chunk that holds the modules which `import()` would have given. */
const MODULES = '__modules'

export interface MergeOptions {
  /** The line at the top of every input file. */
  banner: string
  build: Build
  /** Lazy modules to merge as well, by their source paths. */
  ahead: readonly string[]
}

/**
 * Merges the chunks that the entry imports statically into one, because resolving and opening a
 * file takes longer than parsing its code. The entry stays apart: it awaits lazy chunks, which
 * could not import from it meanwhile.
 */
export async function mergeEagerChunks(
  files: Compiled['files'],
  outputs: Metafile['outputs'],
  { banner, build, ahead }: MergeOptions,
): Promise<Compiled['files']> {
  const paths = new Map(Object.keys(outputs).map((file) => [path.basename(file), file]))
  const eager = [...findStartFiles(outputs, ahead)]
    .map((file) => path.basename(file))
    .filter((name) => name !== ENTRY)
  const modules = eager.filter((name) => outputs[paths.get(name) ?? '']?.entryPoint !== undefined)
  const merged = eager.find((name) => !modules.includes(name))
  const inlineImport = (whole: string, name: string) =>
    modules.includes(name) ? `Promise.resolve(${MODULES}[${modules.indexOf(name)}])` : whole
  const code = new Map(
    files.map((file) => [
      path.basename(file.path),
      file.text.replace(banner, '').replace(LAZY_IMPORT, inlineImport),
    ]),
  )
  // Short aliases: there are hundreds of exports, and the minifier does not rename them.
  let count = 0
  const aliases: Aliases = new Map(
    eager.map((name) => {
      const exports = modules.includes(name) ? [] : (outputs[paths.get(name) ?? '']?.exports ?? [])
      return [name, new Map(exports.map((each) => [each, `_${(count++).toString(36)}`]))]
    }),
  )
  const lines = [...aliases].map(([name, ofChunk]) => {
    const at = modules.indexOf(name)
    if (at >= 0) return `import * as m${at} from './${name}'; ${MODULES}[${at}] = m${at}`
    const list = [...ofChunk].map(([exported, alias]) => `${exported} as ${alias}`)
    return `export { ${list.join(', ')} } from './${name}'`
  })
  const bundled = await bundleWritten(build, lines.join('\n'), (name) => code.get(name))
  const all = `export const ${MODULES}=[];${bundled}`
  return files.flatMap((file) => {
    const name = path.basename(file.path)
    if (!name.endsWith('.mjs')) return file
    if (name !== merged && aliases.has(name)) return []
    const rest = name === merged ? all : redirectImports(code.get(name) ?? '', aliases, merged)
    return { path: file.path, text: banner + rest }
  })
}

/** The entry, the modules of `ahead`, and all that these import statically. */
export function findStartFiles(
  outputs: Metafile['outputs'],
  ahead: readonly string[],
): ReadonlySet<string> {
  const entry = Object.keys(outputs).filter((file) => path.basename(file) === ENTRY)
  const others = Object.keys(outputs).filter((file) =>
    ahead.includes(outputs[file]?.entryPoint ?? ''),
  )
  return findReachable([...entry, ...others], outputs, (kind) => kind !== 'dynamic-import')
}

/** By chunk and export, the name under which the merged chunk exports it. */
type Aliases = ReadonlyMap<string, ReadonlyMap<string, string>>

/** The code, importing from the merged chunk what it imported from those that were merged. */
function redirectImports(code: string, aliases: Aliases, merged: string | undefined): string {
  const names = code.includes(`${MODULES}[`) ? [MODULES] : []
  const rest = code.replace(IMPORT, (whole, list: string | undefined, from: string) => {
    const ofChunk = aliases.get(from)
    if (ofChunk === undefined) return whole
    for (const item of list?.split(',') ?? []) {
      const [exported = '', local = exported] = item.split(' as ')
      names.push(`${ofChunk.get(exported)} as ${local}`)
    }
    return ''
  })
  // The entry has imported the merged chunk before any other runs.
  return names.length > 0 ? `import{${names.join(',')}}from"./${merged}";${rest}` : rest
}

/** The outputs reachable from `start` through imports that `follow` accepts, including `start`. */
function findReachable(
  start: readonly string[],
  outputs: Metafile['outputs'],
  follow: (kind: string, file: string) => boolean,
): ReadonlySet<string> {
  const reached = new Set(start)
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
