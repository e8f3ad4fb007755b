// Reads the functions that the package holds. infra/scripts/functions.ts compiles them.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { brotliDecompressSync } from 'node:zlib'
import { CommandError } from '#cli/common/errors.ts'
import { hashCheckout, packageBuild, packageRoot } from '#cli/common/package.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { MIB } from '#shared/limits/units.ts'

/** The Lambda functions that answer reviews. One Worker does the work of all three. */
export const REVIEW_LAMBDAS = ['lambda/mutate', 'lambda/validate', 'lambda/image-review'] as const

export const BUNDLE_NAMES = [
  ...REVIEW_LAMBDAS,
  'worker',
  'lambda/controller',
  'controller-worker',
] as const

export type BundleName = (typeof BUNDLE_NAMES)[number]

/** Builds of the CEL runtime alone, without parser and checker, which `build --budgets` measures. */
export const CEL_BUNDLE_NAMES = ['cel/core', 'cel/regex', 'cel/all'] as const

export type CelBundleName = (typeof CEL_BUNDLE_NAMES)[number]

/** Below the package's root. */
export const INDEX_FILE = 'dist/functions/index.json'

/**
 * The files of all bundles, one after the other, compressed with Brotli. The functions share most
 * of their code, which Brotli finds and the gzip of a packed file does not.
 */
export const CODE_FILE = 'dist/functions/code.br'

export interface CompiledIndex {
  /** The hash of the sources that they were compiled from. */
  build: string
  /** Where each file is in the uncompressed code. */
  files: Record<BundleName | CelBundleName, { name: string; start: number; end: number }[]>
  sizes: Record<BundleName, BundleSizes>
}

/** Bytes of minified code on disk. Only `deploymentBytes` includes the embedded deployment. */
export interface BundleSizes {
  /** Config and compiled policies. */
  deploymentBytes: number
  /** Code loaded at cold start, without what is loaded ahead. */
  eagerBytes: number
  /** Code that every deployment loads ahead, because nearly every first review needs it. */
  aheadBytes: number
  /** Everything but the AWS SDK. */
  ownBytes: number
  /** Everything. */
  totalBytes: number
}

export interface CompiledFile {
  name: string
  contents: Buffer
}

/** Throws `CommandError` if the compiled functions are missing, or are not of this command's build. */
export function checkCompiled(): void {
  loadCompiled()
}

/** Throws like `checkCompiled`. */
export function readCompiledFiles(bundle: BundleName | CelBundleName): CompiledFile[] {
  const { index, code } = loadCompiled()
  return index.files[bundle].map(({ name, start, end }) => ({
    name,
    contents: code.subarray(start, end),
  }))
}

/** Throws like `checkCompiled`. */
export function readCompiledSizes(bundle: BundleName): BundleSizes {
  return loadCompiled().index.sizes[bundle]
}

interface Compiled {
  index: CompiledIndex
  code: Buffer
}

let loaded: Compiled | undefined

function loadCompiled(): Compiled {
  if (loaded) return loaded
  const root = packageRoot()
  const ofSources = hashCheckout()
  const advice = ofSources ? `run "npm run build" in ${root}` : 'install Countersign again'
  const compiled = readPackage(root, advice)
  const { build } = compiled.index
  if (ofSources && (build !== ofSources || packageBuild() !== ofSources)) {
    throw new CommandError(`Countersign's sources have changed since they were compiled; ${advice}`)
  }
  if (build !== packageBuild()) {
    const message = `the compiled functions in ${root} are of build ${build}, but this command is of ${packageBuild()}; ${advice}`
    throw new CommandError(message)
  }
  loaded = compiled
  return compiled
}

function readPackage(root: string, advice: string): Compiled {
  try {
    return {
      index: JSON.parse(readFileSync(path.join(root, INDEX_FILE), 'utf8')),
      code: brotliDecompressSync(readFileSync(path.join(root, CODE_FILE)), { chunkSize: MIB }),
    }
  } catch (thrown) {
    const message = `cannot read the compiled functions in ${root}: ${fileReason(thrown)}; ${advice}`
    throw new CommandError(message, { cause: thrown })
  }
}
