import { AdmissionError, type Diagnostic } from '../errors.ts'
import { joinFirst } from '../listing.ts'
import { type OutsideNeed, outsideNeeds } from '../policy/outside.ts'
import { type CompiledPolicy, policyKey } from '../policy/types.ts'
import type { ClusterConfig, Config } from './config.ts'
import { hashContent } from './content-hash.ts'
import type { Deployment } from './deployment.ts'
import { findImageReviewErrors, isReviewed } from './image-review-policies.ts'

/**
 * A Deployment of a config and policies. Throws `CONFIG_INVALID` when a cluster names a policy that is not there, or has one that needs what the
 * config does not give it.
 */
export async function createDeployment(
  config: Config,
  policies: readonly CompiledPolicy[],
  background: readonly CompiledPolicy[] = [],
): Promise<Deployment> {
  const all = [...policies, ...background]
  const names = new Set(all.map(policyKey))
  const errors = [
    ...config.clusters.flatMap((cluster, index) => missingPolicies(cluster, index, names)),
    ...config.clusters.flatMap((cluster, index) => missingExceptions(cluster, index, all)),
    ...config.clusters.flatMap((cluster, index) =>
      rejectBackgroundOnlyList(cluster, index, policies, background),
    ),
    ...config.clusters.flatMap((cluster, index) => missingClusterApi(cluster, index, policies)),
    ...config.clusters.flatMap((cluster, index) =>
      rejectReviewsNeedingSelector(cluster, index, policies),
    ),
    ...config.clusters.flatMap((cluster, index) => findImageReviewErrors(cluster, index, policies)),
    ...missingHttpAccess(config, policies),
  ]
  if (errors.length > 0) {
    const lines = errors.map(({ path, message }) => `${path}: ${message}`)
    throw new AdmissionError('CONFIG_INVALID', lines.join('\n'), { errors })
  }
  return hashDeployment(config, policies, background)
}

/** Builds and hashes a Deployment without checking that the config and policies are consistent. */
export async function hashDeployment(
  config: Config,
  policies: readonly CompiledPolicy[],
  background: readonly CompiledPolicy[] = [],
): Promise<Deployment> {
  const content = { config, policies, ...(background.length > 0 && { background }) }
  return { ...content, hash: await hashContent(content) }
}

/**
 * Rejects a cluster that lists only background policies, since it would admit everything. A project
 * with no admission policies at all is allowed, because it is only used for audits.
 */
function rejectBackgroundOnlyList(
  { policies: listed = [] }: ClusterConfig,
  index: number,
  policies: readonly CompiledPolicy[],
  background: readonly CompiledPolicy[],
): Diagnostic[] {
  const lists = (some: readonly CompiledPolicy[]) =>
    some.some((policy) => listed.includes(policyKey(policy)))
  if (policies.length === 0 || lists(policies) || !lists(background)) return []
  const message =
    'all of these policies are switched off at admission, so the cluster would admit everything: add one that is not'
  return [{ path: `clusters[${index}].policies`, message }]
}

function missingPolicies(
  cluster: ClusterConfig,
  index: number,
  names: ReadonlySet<string>,
): Diagnostic[] {
  return (cluster.policies ?? []).flatMap((name, at) =>
    names.has(name)
      ? []
      : [
          {
            path: `clusters[${index}].policies[${at}]`,
            message: `policy "${name}" not found; available policies: ${listAvailable([...names])}`,
          },
        ],
  )
}

/** A project may have a thousand names, and a message one for each mistake. */
const MAX_AVAILABLE = 20

function listAvailable(names: readonly string[]): string {
  return joinFirst(names, MAX_AVAILABLE) || 'none'
}

/** Rejects unknown exception names, which are probably typos. */
function missingExceptions(
  { exceptions = [] }: ClusterConfig,
  index: number,
  policies: readonly CompiledPolicy[],
): Diagnostic[] {
  if (exceptions.length === 0) return []
  const names = new Set(policies.flatMap((policy) => policy.exceptions.map(({ name }) => name)))
  return exceptions.flatMap((name, at) =>
    names.has(name)
      ? []
      : [
          {
            path: `clusters[${index}].exceptions[${at}]`,
            message: `no exception "${name}" refers to a loaded policy; available exceptions: ${listAvailable([...names].sort())}`,
          },
        ],
  )
}

/** Rejects policies that read from a cluster without `api`. They would deny all that they match. */
function missingClusterApi(
  cluster: ClusterConfig,
  index: number,
  policies: readonly CompiledPolicy[],
): Diagnostic[] {
  if (cluster.api !== undefined) return []
  return needsAmong(policies, 'cluster')
    .filter(({ key }) => cluster.policies?.includes(key) ?? true)
    .map(({ key, source, path, what }) => ({
      path: `clusters[${index}]`,
      message: `policy ${key} (${source}) needs ${what} in ${path}, which is not part of an AdmissionReview: set api for the cluster with \`countersign clusters add NAME --with api\`, or remove the policy from its list`,
    }))
}

/** Rejects image reviews by policies that rely on a webhook's selector: that plugin has none. */
function rejectReviewsNeedingSelector(
  cluster: ClusterConfig,
  index: number,
  policies: readonly CompiledPolicy[],
): Diagnostic[] {
  if (cluster.api !== undefined) return []
  const path = `clusters[${index}].imageReview`
  const asked = policies.filter((policy) => isReviewed(policy, cluster))
  return needsAmong(asked, 'selection').map(({ key, source, what, path: where }) => ({
    path,
    message: `policy ${key} (${source}) needs ${what} in ${where}, which is not part of an ImageReview: set api for the cluster, or remove the policy from ${path}.policies`,
  }))
}

function missingHttpAccess({ http }: Config, policies: readonly CompiledPolicy[]): Diagnostic[] {
  return needsAmong(policies, 'http').flatMap(({ key, source, path, isNamespaced }) => {
    const where = `policy ${key} (${source}) uses http.* in ${path}`
    if (http === undefined) {
      const message = `${where}: list the hosts that policies may call in http.allow`
      return [{ path: 'http', message }]
    }
    if (!isNamespaced || http.namespacedPolicies) return []
    const message = `${where}: http calls are not allowed in namespaced policies: set http.namespacedPolicies to enable them, which lets every namespaced policy send data to the hosts of http.allow`
    return [{ path: 'http.namespacedPolicies', message }]
  })
}

/** Deduplicated by policy and path, because variants repeat the needs of their policy. */
function needsAmong(policies: readonly CompiledPolicy[], of: OutsideNeed['of']) {
  const found = policies.flatMap((policy) =>
    outsideNeeds(policy)
      .filter((need) => need.of === of)
      .map((need) => ({
        ...need,
        key: policyKey(policy),
        source: policy.source,
        isNamespaced: policy.namespace !== undefined,
      })),
  )
  const byPlace = new Map(found.map((each) => [`${each.key} ${each.path} ${each.what}`, each]))
  return [...byPlace.values()]
}
