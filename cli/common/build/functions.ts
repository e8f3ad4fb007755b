import { rm } from 'node:fs/promises'
import path from 'node:path'
import type { BuildOptions, Metafile } from 'esbuild'
import { hashInstalledCode, packageRoot } from '#cli/common/package.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { hasVerifyingController } from '#shared/deployment/logins.ts'
import { compileCached } from './cache.ts'
import { findEagerFiles, findStartFiles, isOfAwsSdk } from './chunks.ts'
import { DEPLOYMENT_MODULE, embedDeployment, PLACEHOLDER_PLUGIN } from './embed.ts'
import {
  assertReplaceable,
  assertRequirementsReplaceable,
  type NewBundle,
  removeBundle,
  replaceBundles,
} from './folders.ts'
import { mergeChunks } from './merge-chunks.ts'
import { describeRequirements, listFunctions } from './requirements/describe.ts'
import { REQUIREMENTS_FILE, SERVING_FILE, UNCHECKED_FILE } from './requirements/types.ts'
import { listControllerCas, listRegistryCas, listWorkerCas } from './targets/workers.ts'

/** The Lambda functions that answer reviews. One Worker does the work of all three. */
export const REVIEW_LAMBDAS = ['lambda/mutate', 'lambda/validate', 'lambda/image-review'] as const

const BUNDLE_NAMES = [
  ...REVIEW_LAMBDAS,
  'worker',
  'lambda/controller',
  'controller-worker',
] as const

export type BundleName = (typeof BUNDLE_NAMES)[number]

/** Location and sizes of a written function bundle. */
export interface BundleReport extends BundleSizes {
  name: BundleName
  /** Path of the entry module. */
  entry: string
  /** Its policies come from signed policy bundles. */
  forAnyPolicy?: true
}

export interface BundleOptions {
  deployment: Deployment
  /** Folder to write into; the bundles' folders in it are replaced. */
  outDir: string
  /** All of them when absent. */
  names?: readonly BundleName[]
  /** Only this platform's bundles are built. Both when absent. */
  platform?: 'lambda' | 'workers' | undefined
}

const ENTRIES: Readonly<Record<BundleName, string>> = {
  'lambda/mutate': 'lambda/mutate.ts',
  'lambda/validate': 'lambda/validate.ts',
  'lambda/image-review': 'lambda/image-review.ts',
  worker: 'worker.ts',
  'lambda/controller': 'lambda/controller.ts',
  'controller-worker': 'controller-worker.ts',
}

/** Nearly every first review needs these lazy modules, so they join a Lambda's start chunk. */
const COMMON = [
  'functions/adapters/http/fetch.ts',
  'functions/events/emit.ts',
  'functions/middleware/trial.ts',
  'shared/engine/existing/controlled.ts',
  'shared/engine/kept-tags.ts',
]
const VERIFYING = [...COMMON, 'shared/signature/keys/kms-aws.ts']

const AHEAD: Readonly<Record<BundleName, readonly string[]>> = {
  'lambda/mutate': VERIFYING,
  'lambda/validate': COMMON,
  'lambda/image-review': VERIFYING,
  worker: [],
  'lambda/controller': [],
  'controller-worker': [],
}

const ROOT = packageRoot()

/** Why no Worker can be built (Workers trust only public CAs), or undefined if one can. */
export function explainMissingWorker({ config }: Deployment): string | undefined {
  const key = findCaFile(config.clusters, listWorkerCas) ?? listRegistryCas(config)[0]
  return key && `skipping the Worker: Workers only trust public CAs, but ${key} is set`
}

function findCaFile(
  clusters: readonly ClusterConfig[],
  listKeys: (cluster: ClusterConfig) => string[],
): string | undefined {
  return clusters.flatMap((cluster, index) =>
    listKeys(cluster).map((key) => `clusters[${index}].${key}`),
  )[0]
}

/** Likewise for the controller's Worker. A deployment without a controller needs no explanation. */
export function explainMissingControllerWorker({ config }: Deployment): string | undefined {
  const verifies = config.clusters.some(hasVerifyingController)
  const key =
    findCaFile(config.clusters, listControllerCas) ??
    (verifies ? listRegistryCas(config)[0] : undefined)
  return key && `skipping the controller's Worker: Workers only trust public CAs, but ${key} is set`
}

/**
 * Builds a deployment's function bundles, each with handlers, engine, policies and config embedded,
 * and writes what the Lambda functions need beside them.
 * Bundles that do not apply to the deployment are skipped and their earlier output is removed.
 * Writes all or none. Throws `CONFIG_INVALID` if an output folder holds other files.
 */
export async function bundleFunctions(options: BundleOptions): Promise<BundleReport[]> {
  const { deployment, outDir, names = BUNDLE_NAMES, platform } = options
  const reviewsImages = deployment.config.clusters.some((each) => each.imageReview !== undefined)
  const hasController = deployment.config.clusters.some((each) => each.controller !== undefined)
  const unmade: BundleName[] = [
    ...BUNDLE_NAMES.filter(
      (name) => platform && name.startsWith('lambda/') !== (platform === 'lambda'),
    ),
    ...(hasController ? [] : (['lambda/controller'] as const)),
    ...(hasController && !explainMissingControllerWorker(deployment)
      ? []
      : (['controller-worker'] as const)),
    ...(explainMissingWorker(deployment) === undefined ? [] : (['worker'] as const)),
    ...(reviewsImages ? [] : (['lambda/image-review'] as const)),
  ]
  const selected = names.filter((name) => !unmade.includes(name))
  for (const name of selected) await assertReplaceable(path.resolve(outDir, name))
  const file = path.resolve(outDir, REQUIREMENTS_FILE)
  await assertRequirementsReplaceable(file)
  const built = listFunctions(deployment).filter((name) => selected.includes(`lambda/${name}`))
  const inWorkers = listFunctions(deployment).filter((name) =>
    selected.includes(name === 'controller' ? 'controller-worker' : 'worker'),
  )
  const workerFunctions = describeRequirements(deployment, inWorkers).functions
  const requirements = { ...describeRequirements(deployment, built), workerFunctions }
  const contents = `${JSON.stringify(requirements, null, 2)}\n`
  const made = await Promise.all(selected.map((name) => bundle(name, options)))
  await replaceBundles([...made, { file, contents }])
  for (const name of unmade) await removeBundle(path.resolve(outDir, name))
  // A stopped `deploy` leaves these files to keep its build from getting traffic. That build has
  // just been replaced, so they are removed.
  await rm(path.resolve(outDir, 'terraform', SERVING_FILE), { force: true })
  await rm(path.resolve(outDir, UNCHECKED_FILE), { force: true })
  return made.map(({ report }) => report)
}

async function bundle(
  name: BundleName,
  { deployment, outDir }: BundleOptions,
): Promise<NewBundle & { report: BundleReport }> {
  const outdir = path.resolve(outDir, name)
  const isLambda = name.startsWith('lambda/')
  const { files: compiled, outputs } = await compileCached(name, {
    ...(isLambda ? LAMBDA : WORKER),
    absWorkingDir: ROOT,
    entryPoints: [{ in: path.join('functions', 'runtimes', ENTRIES[name]), out: 'index' }],
    // Nothing is written there.
    outdir: path.join(ROOT, 'dist', name),
    bundle: true,
    splitting: true,
    format: 'esm',
    minify: true,
    target: 'es2022',
    outExtension: { '.js': '.mjs' },
    chunkNames: '[name]-[hash]',
    legalComments: 'external',
    logLevel: 'silent',
    define: { COUNTERSIGN_BUILD: JSON.stringify(hashInstalledCode()) },
    plugins: [PLACEHOLDER_PLUGIN],
  })
  // A Worker opens no files.
  const merged = isLambda
    ? await mergeChunks(compiled, outputs, { banner: BANNER, ahead: AHEAD[name] })
    : compiled
  const code = merged.map(({ path: file, text }) => ({ name: path.basename(file), contents: text }))
  const { files, addedBytes } = await embedDeployment(code, deployment)
  const sizes = measureSizes(code, outputs, AHEAD[name])
  return {
    folder: outdir,
    files: name === 'lambda/controller' ? [...files, listSchedules(deployment)] : files,
    report: {
      name,
      entry: path.join(outdir, 'index.mjs'),
      ...sizes,
      deploymentBytes: sizes.deploymentBytes + addedBytes,
      ...(deployment.config.policyBundle !== undefined && { forAnyPolicy: true as const }),
    },
  }
}

/** The templates that `init` used to copy into projects read the controller's clusters from here. */
function listSchedules({ config }: Deployment): NewBundle['files'][number] {
  const clusters = config.clusters.flatMap(({ name, controller }) =>
    controller ? [{ name, controller }] : [],
  )
  return { name: 'schedules.mjs', contents: `export default ${JSON.stringify(clusters)}\n` }
}

type Target = Pick<BuildOptions, 'platform' | 'mainFields' | 'conditions' | 'banner' | 'external'>

/** Some CommonJS dependencies of the KMS client ask for built-in modules by `require`. */
const BANNER = 'const require=process.getBuiltinModule;'

const LAMBDA: Target = {
  platform: 'node',
  mainFields: ['module', 'main'],
  // Without `module`, the SDK's clients of STS and SSO are CommonJS, and the chunk that is made of
  // such a module lacks the named exports that the credential providers ask for.
  conditions: ['module', 'node', 'import'],
  banner: { js: BANNER },
}

const WORKER: Target = {
  platform: 'browser',
  mainFields: ['browser', 'module', 'main'],
  conditions: ['workerd', 'worker', 'browser'],
  external: ['node:*', 'cloudflare:*'],
}

/** Bytes of minified code on disk. Only `deploymentBytes` includes the embedded deployment. */
interface BundleSizes {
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

/** Measures a function bundle. A merged chunk is included in the file it was merged into. */
function measureSizes(
  files: NewBundle['files'],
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
