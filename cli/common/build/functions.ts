import { rm } from 'node:fs/promises'
import path from 'node:path'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { hasVerifyingController } from '#shared/deployment/logins.ts'
import {
  BUNDLE_NAMES,
  type BundleName,
  type BundleSizes,
  readCompiledFiles,
  readCompiledSizes,
} from './compiled.ts'
import { embedDeployment, formatWithIndex } from './embed.ts'
import {
  assertReplaceable,
  assertRequirementsReplaceable,
  type NewBundle,
  removeBundle,
  replaceBundles,
} from './folders.ts'
import { describeRequirements, listFunctions } from './requirements/describe.ts'
import { REQUIREMENTS_FILE, SERVING_FILE, UNCHECKED_FILE } from './requirements/types.ts'
import { type BuildPlatform, explainTooLarge, TooLargeError } from './size.ts'
import { listControllerCas, listRegistryCas, listWorkerCas } from './targets/workers.ts'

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
  platform?: BuildPlatform | undefined
  /** Is told if the policies are too large for the Workers, which a build for both then skips. */
  warn?: (message: string) => void
}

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
 * Writes a deployment's function bundles, which are the compiled functions with the policies and the
 * config added, and writes what the Lambda functions need beside them.
 * Bundles that do not apply to the deployment are skipped and their earlier output is removed.
 * Writes all or none. Throws `CONFIG_INVALID` if an output folder holds other files.
 */
export async function bundleFunctions(options: BundleOptions): Promise<BundleReport[]> {
  const { deployment, outDir, names = BUNDLE_NAMES } = options
  const text = await formatWithIndex(deployment)
  const platform = choosePlatform(text, options)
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
  const made = selected.map((name) => bundle(name, text, options))
  await replaceBundles([...made, { file, contents }])
  for (const name of unmade) await removeBundle(path.resolve(outDir, name))
  // A stopped `deploy` leaves these files to keep its build from getting traffic. That build has
  // just been replaced, so they are removed.
  await rm(path.resolve(outDir, 'terraform', SERVING_FILE), { force: true })
  await rm(path.resolve(outDir, UNCHECKED_FILE), { force: true })
  return made.map(({ report }) => report)
}

/** Throws `TooLargeError` if the deployment is too large for every platform that is asked for. */
function choosePlatform(
  text: string,
  { platform, warn }: BundleOptions,
): BuildPlatform | undefined {
  const refusal = explainTooLarge(text, platform ?? 'lambda')
  if (refusal !== undefined) throw new TooLargeError(refusal)
  const gap = platform === undefined ? explainTooLarge(text, 'workers') : undefined
  if (gap === undefined) return platform
  warn?.(`skipping the Workers: ${gap}`)
  return 'lambda'
}

function bundle(
  name: BundleName,
  text: string,
  { deployment, outDir }: BundleOptions,
): NewBundle & { report: BundleReport } {
  const outdir = path.resolve(outDir, name)
  const { files, addedBytes } = embedDeployment(readCompiledFiles(name), text)
  const sizes = readCompiledSizes(name)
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
