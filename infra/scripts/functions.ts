// Compiles the functions into dist/functions. `countersign build` adds a config and its policies to them.
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { brotliCompressSync, constants } from 'node:zlib'
import {
  BUNDLE_NAMES,
  type BundleSizes,
  CEL_BUNDLE_NAMES,
  CODE_FILE,
  type CompiledIndex,
  INDEX_FILE,
} from '../../cli/common/build/compiled.ts'
import { defineBuild, nameBuild, readJson, root } from './checkout.ts'
import type { CodeFile } from './functions/chunks.ts'
import { listLibraries } from './libraries.ts'
import { formatLockFile } from './sbom.ts'

/** The window has to span the functions, to find what they share. A higher quality takes many seconds. */
const BROTLI = {
  [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
  [constants.BROTLI_PARAM_QUALITY]: 6,
}

interface Bundle {
  name: string
  files: readonly CodeFile[]
  /** The builds of the CEL runtime have none. */
  sizes?: BundleSizes
}

/** Compiles the functions, unless they are those of the current sources. */
export async function updateFunctions(): Promise<void> {
  const buildName = nameBuild()
  if (
    existsSync(path.join(root, INDEX_FILE)) &&
    readJson<CompiledIndex>(INDEX_FILE).build === buildName
  )
    return
  console.error('Building dist/functions …')
  await buildFunctions(buildName)
}

/** Returns the folders of the libraries that are in them. */
export async function buildFunctions(buildName: string): Promise<string[]> {
  const { compileFunction } = await import('./functions/compile.ts')
  const { compileCel } = await import('./functions/cel.ts')
  const bundles = await Promise.all([
    ...BUNDLE_NAMES.map(async (name) => ({
      name,
      ...(await compileFunction(root, name, defineBuild(buildName))),
    })),
    ...CEL_BUNDLE_NAMES.map(async (name) => ({ name, ...(await compileCel(root, name)) })),
  ])
  const libraries: string[] = []
  for (const { name, metafile, files } of bundles) {
    const own = listLibraries(metafile)
    libraries.push(...own)
    if (name.startsWith('lambda/'))
      files.push({ name: 'package-lock.json', contents: formatLockFile(own) })
  }
  writeBundles(bundles, buildName)
  return libraries
}

function writeBundles(bundles: readonly Bundle[], buildName: string): void {
  const places: Record<string, { name: string; start: number; end: number }[]> = {}
  const sizes: Record<string, BundleSizes> = {}
  let end = 0
  for (const bundle of bundles) {
    if (bundle.sizes) sizes[bundle.name] = bundle.sizes
    places[bundle.name] = bundle.files.map(({ name, contents }) => {
      const start = end
      end += Buffer.byteLength(contents)
      return { name, start, end }
    })
  }
  const code = bundles.flatMap(({ files }) => files.map(({ contents }) => contents)).join('')
  const folder = path.dirname(path.join(root, INDEX_FILE))
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
  writeFileSync(path.join(root, CODE_FILE), brotliCompressSync(code, { params: BROTLI }))
  // The index comes last, so that a build that was interrupted is never used.
  writeFileSync(
    path.join(root, INDEX_FILE),
    JSON.stringify({ build: buildName, files: places, sizes }),
  )
}
