import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { isReviewed } from '../../../deployment/image-review-policies.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { HashPort } from '../../../ports.ts'
import { selectPolicies, toWebhookOptions } from '../cluster-options.ts'
import { planVerifiedLists } from '../generate.ts'
import { parseMinor } from '../version.ts'
import type { ImageList } from './lists.ts'
import { IS_REVIEWED, type Obstacle } from './obstacles.ts'
import type { PassingList } from './passing/plan.ts'

const EVERYWHERE = { namespaceSelector: undefined, objectSelector: undefined }

/** The verified lists that follow from a cluster's config and policies. */
export interface VerifiedLists {
  lists: readonly ImageList[]
  /** The lists of ValidatingPolicies. Each has the one entry `CURRENT_NAME`. */
  passing: readonly PassingList[]
  /** The policies that still stop Pods during an outage, each with one reason. */
  obstacles: readonly Obstacle[]
}

/**
 * Returns the verified lists that a cluster's webhooks look up, and the policies that would still
 * stop Pods during an outage. All are empty if the cluster has no `replacements`.
 */
export async function findVerifiedLists({
  deployment,
  cluster,
  hash,
  isIncluded = () => true,
}: {
  deployment: Deployment
  cluster: ClusterConfig
  hash: HashPort
  /** Selects the policies of an earlier version of the project. */
  isIncluded?: (policy: CompiledPolicy) => boolean
}): Promise<VerifiedLists> {
  if (cluster.replacements === undefined) return { lists: [], passing: [], obstacles: [] }
  const minor = parseMinor(cluster.kubernetes)
  const options = toWebhookOptions(deployment, cluster, hash, {
    // No list depends on where the webhooks call.
    target: { kind: 'url', base: '' },
    ...(minor !== undefined && { minor }),
  })
  const policies = selectPolicies(deployment, cluster, hash).filter(isIncluded)
  const { lists, passing, obstacles } = await planVerifiedLists(policies, options)
  const reviewed = policies
    .filter((policy) => isReviewed(policy, cluster))
    .map((policy) => ({ ...IS_REVIEWED, policy, selectors: EVERYWHERE }))
  const others = obstacles.filter(({ policy }) => !isReviewed(policy, cluster))
  return { lists, passing, obstacles: [...reviewed, ...others] }
}
