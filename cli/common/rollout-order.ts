import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type Deployment, getClusterPolicies } from '#shared/deployment/deployment.ts'
import { denies } from '#shared/policy/decide.ts'
import { policyKey, policyKeys } from '#shared/policy/types.ts'
import { selectsByLabels } from '#shared/policy/url-hashes.ts'
import { listStaticSteps } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { mayOverfillUrl, SHORT_NAME_UNDER_DENY } from '#shared/tools/webhook/short-names.ts'

const GUIDE = 'docs/guides/clusters.md#changing-policies'

const STRICT_ORDER = `If a cluster's webhook names a policy that the functions do not have, every request that it sends is denied.
So the order of deploying and syncing matters (docs/guides/upgrading.md#stalewebhooks):
  policy added    deploy this, then run \`countersign sync\`
  policy removed  run \`countersign sync\`, then deploy this
  policy renamed  deploy the policy under both names, remove the old one from your files, sync, then deploy again
Once \`staleWebhooks: evaluate\` is deployed, the order does not matter.
`

/** Printed by `build` and `bundle`, which cannot know the policies a cluster's webhooks name. */
export function describeRolloutOrder(deployment: Deployment): string {
  const { staleWebhooks, outcomes, clusters } = deployment.config
  const ofStatic = listStaticSteps(clusters)
    .map((step) => `${step}\n`)
    .join('')
  if (staleWebhooks !== 'evaluate') return STRICT_ORDER + describeShortNames(deployment) + ofStatic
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

function describeShortNames({ policies }: Deployment): string {
  if (!mayOverfillUrl(policyKeys(policies), { allDeny: policies.every(denies) })) return ''
  return `These orders do not hold if the policies of a webhook are too many for its URL, so that it has a short name. ${SHORT_NAME_UNDER_DENY}.\n`
}
