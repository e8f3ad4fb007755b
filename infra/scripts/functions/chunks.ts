import path from 'node:path'
import type { Metafile } from 'esbuild'

type Outputs = Metafile['outputs']

export interface CodeFile {
  name: string
  contents: string
}

export const ENTRY = 'index.mjs'

/** Most deployments on Lambda call KMS, and the other clients of the SDK share most of its code. */
const KMS_MODULE = 'functions/adapters/kms/aws.ts'

export function isOfAwsSdk(source: string): boolean {
  return /node_modules\/@(?:aws|aws-sdk|smithy)\//.test(source)
}

/** Finds the entry, and all chunks that it imports statically. */
export function findEagerFiles(outputs: Outputs): ReadonlySet<string> {
  return findImported(
    Object.keys(outputs).filter((file) => path.basename(file) === ENTRY),
    outputs,
  )
}

/**
 * Finds what a function loads at its start: the eager files, the modules of `ahead` with their
 * imports, and the small chunks of our own that a call to KMS needs.
 */
export function findStartFiles(outputs: Outputs, ahead: readonly string[]): ReadonlySet<string> {
  const own =
    ahead.length === 0 ? [] : findKmsChunks(outputs).filter((file) => !needsSdk(file, outputs))
  return findImported([...findEagerFiles(outputs), ...findModules(ahead, outputs), ...own], outputs)
}

/** Finds the chunks that a call to KMS needs, and that hold or import code of the AWS SDK. */
export function findSdkFiles(outputs: Outputs): string[] {
  const eager = findEagerFiles(outputs)
  return findKmsChunks(outputs).filter((file) => !eager.has(file) && needsSdk(file, outputs))
}

function findKmsChunks(outputs: Outputs): string[] {
  const modules = findModules([KMS_MODULE], outputs)
  return [...findImported(modules, outputs)].filter((file) => !modules.includes(file))
}

function needsSdk(file: string, outputs: Outputs): boolean {
  return [...findImported([file], outputs)].some((each) =>
    Object.keys(outputs[each]?.inputs ?? {}).some(isOfAwsSdk),
  )
}

/** Finds the chunks that an `import()` of these source files loads. */
function findModules(sources: readonly string[], outputs: Outputs): string[] {
  return Object.keys(outputs).filter((file) => sources.includes(outputs[file]?.entryPoint ?? ''))
}

/** Finds these files, and all that they import statically. */
function findImported(files: readonly string[], outputs: Outputs): ReadonlySet<string> {
  const reached = new Set(files)
  for (const file of reached) {
    for (const found of outputs[file]?.imports ?? []) {
      if (!found.external && found.kind !== 'dynamic-import') reached.add(found.path)
    }
  }
  return reached
}
