import path from 'node:path'
import type { Metafile } from 'esbuild'
import type { NewBundle } from './folders.ts'
import { startFiles } from './merge-chunks.ts'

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

/** What esbuild calls the module that holds the deployment. */
const DEPLOYMENT_MODULE = 'countersign:deployment'
const AWS_SDK = /node_modules\/@(?:aws|aws-sdk|smithy)\//

/** Measures a function bundle. A chunk that was merged into another has no file, and counts there. */
export function sizesOf(
  files: NewBundle['files'],
  { outputs }: Metafile,
  ahead: readonly string[],
): BundleSizes {
  const written = new Map(files.map(({ name, contents }) => [name, Buffer.byteLength(contents)]))
  const deploymentBytes = Object.values(outputs).reduce(
    (sum, { inputs }) => sum + (inputs[DEPLOYMENT_MODULE]?.bytesInOutput ?? 0),
    0,
  )
  const bytesOf = (some: Iterable<string>) =>
    [...some].reduce((sum, file) => sum + (written.get(path.basename(file)) ?? 0), -deploymentBytes)
  const sdkBytes = Object.values(outputs)
    .flatMap(({ inputs }) => Object.entries(inputs))
    .reduce((sum, [file, { bytesInOutput }]) => sum + (AWS_SDK.test(file) ? bytesInOutput : 0), 0)
  // esbuild also writes the chunks of imports in dead code, and they are uploaded like the others.
  const totalBytes = bytesOf(Object.keys(outputs).filter((file) => file.endsWith('.mjs')))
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
    ownBytes: totalBytes - sdkBytes,
    totalBytes,
  }
}
