import path from 'node:path'
import type { Metafile } from 'esbuild'
import type { NewBundle } from './folders.ts'
import { reachedFrom, startFiles } from './merge-chunks.ts'

/** Bytes of minified code on disk. Only `deploymentBytes` includes the embedded deployment. */
export interface BundleSizes {
  /** Config and compiled policies. */
  deploymentBytes: number
  /** Code loaded at cold start, without what is loaded ahead. */
  eagerBytes: number
  /** Code that every deployment loads ahead, because nearly every first review needs it. */
  aheadBytes: number
  /** Everything but the KMS client. */
  ownBytes: number
  /** Everything. */
  totalBytes: number
}

/** What esbuild calls the module that holds the deployment. */
const DEPLOYMENT_MODULE = 'countersign:deployment'
const KMS_CLIENT = '@aws-sdk/client-kms'

/** Measures a function bundle. A chunk that was merged into another has no file, and counts there. */
export function sizesOf(
  files: NewBundle['files'],
  { outputs }: Metafile,
  ahead: readonly string[],
): BundleSizes {
  const written = new Map(files.map(({ name, contents }) => [name, Buffer.byteLength(contents)]))
  const entry = Object.keys(outputs).find((file) => path.basename(file) === 'index.mjs') ?? ''
  const deploymentBytes = Object.values(outputs).reduce(
    (sum, { inputs }) => sum + (inputs[DEPLOYMENT_MODULE]?.bytesInOutput ?? 0),
    0,
  )
  const bytesOf = (some: Iterable<string>) =>
    [...some].reduce((sum, file) => sum + (written.get(path.basename(file)) ?? 0), -deploymentBytes)
  const isOwn = (file: string) => !outputs[file]?.entryPoint?.includes(KMS_CLIENT)
  const eager = startFiles(outputs, [])
  const start = startFiles(outputs, ahead)
  const aheadBytes = [...start]
    .filter((file) => !eager.has(file))
    .flatMap((file) => Object.values(outputs[file]?.inputs ?? {}))
    .reduce((sum, { bytesInOutput }) => sum + bytesInOutput, 0)
  return {
    deploymentBytes,
    eagerBytes: bytesOf(start) - aheadBytes,
    aheadBytes,
    ownBytes: bytesOf(reachedFrom([entry], outputs, (_, file) => isOwn(file))),
    // esbuild also writes the chunks of imports in dead code, and they are uploaded like the others.
    totalBytes: bytesOf(Object.keys(outputs).filter((file) => file.endsWith('.mjs'))),
  }
}
