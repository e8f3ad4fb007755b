import type { Diagnostic } from '../errors.ts'
import { reviewNeeds } from '../policy/analysis/review-needs.ts'
import { isOnTrial } from '../policy/trial.ts'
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
 * do not exist, and policies that need data which an ImageReview does not carry. A policy that
 * reviews never evaluate is reported too, unless it is on trial: the cluster may have no webhooks,
 * so the config must say that it is left out.
 */
export function findImageReviewErrors(
  cluster: ClusterConfig,
  index: number,
  all: readonly CompiledPolicy[],
): Diagnostic[] {
  if (cluster.imageReview === undefined) return []
  const path = `clusters[${index}].imageReview`
  const names = new Set(all.filter(isImagePolicy).map(policyKey))
  const missing = (cluster.imageReview.policies ?? []).flatMap((name, at) => {
    const why = !names.has(name)
      ? `image policy "${name}" not found; available image policies: ${[...names].join(', ') || 'none'}`
      : cluster.policies?.includes(name) === false
        ? `"${name}" is not among the policies of the cluster`
        : undefined
    return why === undefined ? [] : [{ path: `${path}.policies[${at}]`, message: why }]
  })
  return missing.length > 0 ? missing : listUndecidableErrors(cluster, path, all)
}

function listUndecidableErrors(
  cluster: ClusterConfig,
  path: string,
  all: readonly CompiledPolicy[],
): Diagnostic[] {
  const { policies: listed, exceptions } = toImageReviewCluster(cluster)
  const counting = exceptions && new Set(exceptions)
  const policies = all.filter((policy) => listed?.includes(policyKey(policy)) ?? true)
  const reviewed = policies.filter((policy) => isReviewed(policy, cluster))
  if (reviewed.length === 0) {
    const message =
      'none of its image policies matches Pod creation, so every image would be allowed: add such a policy, or remove imageReview'
    return [{ path, message }]
  }
  const undecidable = reviewed.flatMap((policy) =>
    reviewNeeds(policy, counting).needs.map(
      (need) =>
        `policy ${policyKey(policy)} (${policy.source}) needs ${need.what} in ${need.path}, which is not part of an ImageReview: list the policies for image reviews in ${path}.policies`,
    ),
  )
  const skipped = listUnreviewed(policies, cluster)
    .filter((policy) => !isOnTrial(policy))
    .map((policy) => {
      const key = policyKey(policy)
      const isNameShared = reviewed.some((each) => policyKey(each) === key)
      const rename = isNameShared ? 'give it a name that no image policy has, ' : ''
      return `${policy.kind} ${key} (${policy.source}) works only in a webhook, because image reviews evaluate only image policies about Pods: ${rename}set ${path}.policies to a list without it, and give the cluster webhooks too`
    })
  return [...undecidable, ...skipped].map((message) => ({ path, message }))
}

/** True if the cluster's image reviews evaluate the policy. */
export function isReviewed(policy: CompiledPolicy, cluster: Lists): boolean {
  return (
    cluster.imageReview !== undefined &&
    isImagePolicy(policy) &&
    (toImageReviewCluster(cluster).policies?.includes(policyKey(policy)) ?? true) &&
    reviewNeeds(policy).isAsked
  )
}

/** The policies that only webhooks apply. Autogen variants are left out, since their Pods are reviewed. */
export function listUnreviewed(
  policies: readonly CompiledPolicy[],
  cluster: Lists,
): CompiledPolicy[] {
  return policies.filter((policy) => policy.autogen === undefined && !isReviewed(policy, cluster))
}
