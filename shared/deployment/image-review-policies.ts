import type { Diagnostic } from '../errors.ts'
import { reviewNeeds } from '../policy/analysis/review-needs.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../policy/types.ts'
import type { ClusterConfig } from './config.ts'

type Lists = Pick<ClusterConfig, 'policies' | 'exceptions' | 'imageReview'>

/** A cluster's settings for image reviews: `policies` intersected with `imageReview.policies`. */
export function toImageReviewCluster({
  policies,
  exceptions,
  imageReview,
}: Lists): Pick<ClusterConfig, 'policies' | 'exceptions'> {
  const listed = imageReview?.policies
  const both = policies?.filter((key) => listed?.includes(key) ?? true) ?? listed
  return { ...(both && { policies: both }), ...(exceptions && { exceptions }) }
}

/**
 * Checks that a cluster's image reviews, if enabled, can be decided. Reports listed policies that
 * do not exist, and policies that need data which an ImageReview does not carry.
 */
export function findImageReviewErrors(
  cluster: ClusterConfig,
  index: number,
  all: readonly CompiledPolicy[],
): Diagnostic[] {
  if (cluster.imageReview === undefined) return []
  const policies = all.filter(isImagePolicy)
  const path = `clusters[${index}].imageReview`
  const names = new Set(policies.map(policyKey))
  const missing = (cluster.imageReview.policies ?? []).flatMap((name, at) => {
    const why = !names.has(name)
      ? `policy "${name}" not found; available policies: ${[...names].join(', ') || 'none'}`
      : cluster.policies?.includes(name) === false
        ? `"${name}" is not among the policies of the cluster`
        : undefined
    return why === undefined ? [] : [{ path: `${path}.policies[${at}]`, message: why }]
  })
  return missing.length > 0 ? missing : listUndecidableErrors(cluster, path, policies)
}

function listUndecidableErrors(
  cluster: ClusterConfig,
  path: string,
  policies: readonly CompiledPolicy[],
): Diagnostic[] {
  const { policies: listed, exceptions } = toImageReviewCluster(cluster)
  const counting = exceptions && new Set(exceptions)
  const asked = policies
    .filter((policy) => listed?.includes(policyKey(policy)) ?? true)
    .map((policy) => ({ policy, ...reviewNeeds(policy, counting) }))
  if (!asked.some(({ isAsked }) => isAsked)) {
    const message =
      'none of its policies matches Pod creation, so every image would be allowed: add such a policy, or remove imageReview'
    return [{ path, message }]
  }
  return asked.flatMap(({ policy, needs }) =>
    needs.map((need) => ({
      path,
      message: `policy ${policyKey(policy)} (${policy.source}) needs ${need.what} in ${need.path}, which is not part of an ImageReview: list the policies for image reviews in ${path}.policies`,
    })),
  )
}
