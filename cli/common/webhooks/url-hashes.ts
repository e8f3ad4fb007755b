import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type Deployment, getClusterPolicies } from '#shared/deployment/deployment.ts'
import { createUrlSegments } from '#shared/tools/webhook/url-segment.ts'

/**
 * The last segment of a webhook's URL, for a cluster with all policies and a policy without a
 * selector. The functions take a URL that names policies and lacks it for a stale webhook.
 */
export async function getUrlHashes(
  deployment: Pick<Deployment, 'policies' | 'index'>,
): Promise<string> {
  const { policySet } = getClusterPolicies(deployment, {}, nodeHash)
  const getSegment = await createUrlSegments(policySet, deployment.policies)
  return getSegment(undefined)
}
