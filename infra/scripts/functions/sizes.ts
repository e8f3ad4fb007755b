import path from 'node:path'
import type { Metafile } from 'esbuild'
import type { BundleSizes } from '../../../cli/common/build/compiled.ts'
import { type CodeFile, findEagerFiles, findStartFiles, isOfAwsSdk } from './chunks.ts'

/** What esbuild calls the module that holds the deployment. */
const DEPLOYMENT_MODULE = 'countersign:deployment'

/** Measures a function bundle. A merged chunk is included in the file it was merged into. */
export function measureSizes(
  files: readonly CodeFile[],
  outputs: Metafile['outputs'],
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
    .reduce((sum, [file, { bytesInOutput }]) => sum + (isOfAwsSdk(file) ? bytesInOutput : 0), 0)
  // esbuild also writes the chunks of imports in dead code, and they are uploaded like the others.
  const totalBytes = bytesOf(Object.keys(outputs).filter((file) => file.endsWith('.mjs')))
  const eager = findEagerFiles(outputs)
  const start = findStartFiles(outputs, ahead)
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
