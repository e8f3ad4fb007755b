import path from 'node:path'
import { build, type Metafile } from 'esbuild'
import { requireBuiltins } from './builtins.ts'
import { type CodeFile, ENTRY, findSdkFiles, findStartFiles } from './chunks.ts'

/** The esbuild namespace that serves the first pass's output from memory. */
const WRITTEN = 'countersign-written'

/** A minified import at the top of a chunk: the names, if it has any, and the file. */
const IMPORT = /\s*import(?:\{([^}]*)\}from)?"\.\/([^"]+)";/gy

/** A minified `import()` of a chunk. */
const LAZY_IMPORT = /import\("\.\/([^"]+)"\)/g

/** The variable of the merged chunk that holds the modules which `import()` would have given. */
const MODULES = '__modules'

export interface MergeOptions {
  /** The line at the top of every input file. */
  banner: string
  /** Lazy modules to merge into the start as well, by their source paths. */
  ahead: readonly string[]
}

/** The code of each chunk, by its file name. */
type Code = ReadonlyMap<string, string>

/** Chunks to merge, by their file names. */
interface Group {
  /** Other chunks import these statically. The first gives the merged chunk its name. */
  chunks: readonly string[]
  /** `import()` loads these. */
  modules: readonly string[]
}

/**
 * Merges the chunks of a function's start into one, and those of the AWS SDK's core into another,
 * because resolving and opening a file takes longer than parsing its code. The entry stays apart: it
 * awaits lazy chunks, which could not import from it meanwhile.
 */
export async function mergeChunks(
  files: readonly CodeFile[],
  outputs: Metafile['outputs'],
  { banner, ahead }: MergeOptions,
): Promise<CodeFile[]> {
  const isModule = (file: string) => outputs[file]?.entryPoint !== undefined
  const toNames = (some: readonly string[]) =>
    some.map((file) => path.basename(file)).filter((name) => name !== ENTRY)
  let code: Code = new Map(
    files
      .filter(({ name }) => name.endsWith('.mjs'))
      .map(({ name, contents }) => [name, contents.replace(banner, '')]),
  )
  for (const group of [[...findStartFiles(outputs, ahead)], findSdkFiles(outputs)]) {
    const chunks = toNames(group.filter((file) => !isModule(file)))
    code = await mergeGroup(code, { chunks, modules: toNames(group.filter(isModule)) })
  }
  return files.flatMap((file) => {
    if (!file.name.endsWith('.mjs')) return file
    const text = code.get(file.name)
    return text === undefined ? [] : { name: file.name, contents: banner + requireBuiltins(text) }
  })
}

async function mergeGroup(code: Code, { chunks, modules }: Group): Promise<Code> {
  const [merged] = chunks
  if (merged === undefined) return code
  const inlineImport = (whole: string, name: string) =>
    modules.includes(name) ? `Promise.resolve(${MODULES}[${modules.indexOf(name)}])` : whole
  const aliases: Aliases = new Map(chunks.map((name) => [name, new Map()]))
  const members = new Map<string, string>()
  const result = new Map<string, string>()
  for (const [name, text] of code) {
    const inlined = text.replace(LAZY_IMPORT, inlineImport)
    const imported = inlined === text ? [] : [MODULES]
    if (chunks.includes(name) || modules.includes(name)) members.set(name, inlined)
    else result.set(name, redirectImports(inlined, aliases, merged, imported))
  }
  const lines = [
    ...[...aliases].map(([name, ofChunk]) => {
      const list = [...ofChunk].map(([exported, alias]) => `${exported} as ${alias}`)
      return `export { ${list.join(', ')} } from './${name}'`
    }),
    ...modules.map((name, at) => `import * as m${at} from './${name}'; ${MODULES}[${at}] = m${at}`),
  ]
  const head = modules.length > 0 ? `export const ${MODULES}=[];` : ''
  return result.set(merged, head + (await bundleWritten(lines.join('\n'), members)))
}

/** By chunk and export, the name under which the merged chunk exports it. */
type Aliases = ReadonlyMap<string, Map<string, string>>

/**
 * Makes the code import from the merged chunk what it imported from those that were merged. Only
 * what is imported gets an alias, so the merged chunk exports nothing else.
 */
function redirectImports(
  code: string,
  aliases: Aliases,
  merged: string,
  imported: readonly string[],
): string {
  const names = [...imported]
  const rest = code.replace(IMPORT, (whole, list: string | undefined, from: string) => {
    const ofChunk = aliases.get(from)
    if (ofChunk === undefined) return whole
    for (const item of list?.split(',') ?? []) {
      const [exported = '', local = exported] = item.split(' as ')
      // Aliases are short, since there are hundreds and the minifier does not rename them.
      const count = [...aliases.values()].reduce((sum, { size }) => sum + size, 0)
      if (!ofChunk.has(exported)) ofChunk.set(exported, `_${count.toString(36)}`)
      names.push(`${ofChunk.get(exported)} as ${local}`)
    }
    return ''
  })
  if (names.length > 0) return `import{${names.join(',')}}from"./${merged}";${rest}`
  return rest === code ? code : `import"./${merged}";${rest}`
}

/** Bundles the entry with the members that it imports. Imports of other chunks stay as they are. */
async function bundleWritten(entry: string, members: Code): Promise<string> {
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
          hooks.onResolve({ filter: /^\.\// }, ({ path: to }) =>
            members.has(to.slice(2))
              ? { path: to.slice(2), namespace: WRITTEN }
              : { path: to, external: true },
          )
          hooks.onLoad({ filter: /.*/, namespace: WRITTEN }, ({ path: name }) => ({
            contents: members.get(name) ?? '',
            loader: 'js',
          }))
        },
      },
    ],
  })
  return outputFiles[0]?.text ?? ''
}
