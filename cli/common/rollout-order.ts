import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type Deployment, getClusterPolicies } from '#shared/deployment/deployment.ts'
import { policyKey } from '#shared/policy/types.ts'
import { selectsByLabels } from '#shared/policy/url-hashes.ts'
import { listStaticSteps } from '#shared/tools/fleet/inspect/static-webhooks.ts'

const GUIDE = 'docs/guides/clusters.md#changing-policies'

/** Printed by `build` and `bundle`, which cannot know the policies a cluster's webhooks name. */
export function describeRolloutOrder(deployment: Deployment): string {
  const { outcomes, clusters } = deployment.config
  const ofStatic = listStaticSteps(clusters)
    .map((step) => `${step}\n`)
    .join('')
  const undecidable = clusters.filter((cluster) => {
    const { granted } = getClusterPolicies(deployment, cluster, nodeHash)
    const own = deployment.policies.filter((policy) => granted.has(policyKey(policy)))
    return cluster.api === undefined && own.some(selectsByLabels)
  })
  const lines = [
    `Deploy this, then run \`countersign sync\`. If only policies changed, you can also sync first (${GUIDE}).`,
    outcomes.onMissing === 'deny' &&
      'With `outcomes.onMissing: deny`, signed images can be denied until you have both deployed and synced.',
    undecidable.length > 0 &&
      `If you have added a policy that selects namespaces by labels, or changed what such a policy matches, requests can be denied until you have both deployed and synced. This affects the clusters without \`api\` in the config: ${undecidable.map(({ name }) => name).join(', ')}.`,
  ]
  return `${lines.filter((line) => line !== false).join('\n')}\n${ofStatic}`
}
