import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type Deployment, getClusterPolicies } from '#shared/deployment/deployment.ts'
import { policyKey } from '#shared/policy/types.ts'
import { selectsByLabels } from '#shared/policy/url-hashes.ts'

const GUIDE = 'docs/guides/clusters.md#changing-policies'

const STRICT_ORDER = `A webhook that names a policy which the functions lack denies everything (docs/guides/upgrading.md#stalewebhooks):
  policy added    deploy this, then apply the webhooks with \`countersign sync\`
  policy removed  run \`countersign sync\`, then deploy this
  policy renamed  deploy both names, sync with the new one alone, then deploy without the old one
With \`staleWebhooks: evaluate\` in the config, the order does not matter.
`

/** Printed by `build` and `bundle`, which cannot know the policies a cluster's webhooks name. */
export function describeRolloutOrder(deployment: Deployment): string {
  const { staleWebhooks, outcomes, clusters } = deployment.config
  if (staleWebhooks !== 'evaluate') return STRICT_ORDER
  const undecidable = clusters.filter((cluster) => {
    const { granted } = getClusterPolicies(deployment, cluster, nodeHash)
    const own = deployment.policies.filter((policy) => granted.has(policyKey(policy)))
    return cluster.api === undefined && own.some(selectsByLabels)
  })
  const lines = [
    `Deploy this, then run \`countersign sync\`. If only policies changed, either order works (${GUIDE}).`,
    outcomes.onMissing === 'deny' &&
      'With `outcomes.onMissing: deny`, signed images can be denied until both are done.',
    undecidable.length > 0 &&
      `Without \`api\`, ${undecidable.map(({ name }) => name).join(', ')} can deny requests in between if you have added a policy that selects namespaces by labels, or changed what one matches.`,
  ]
  return `${lines.filter((line) => line !== false).join('\n')}\n`
}
