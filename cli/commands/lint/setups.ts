import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'

export const TARGET = { kind: 'url', base: '' } as const

/** What the webhooks of a cluster are generated from. */
export interface WebhookSetup {
  cluster: string
  policies: readonly CompiledPolicy[]
  options: WebhookOptions
}

/** Lists one setup for each group of clusters whose policies are divided into the same webhooks. */
export function listWebhookSetups(deployment: Deployment): WebhookSetup[] {
  const alike = groupsOf(deployment.config.clusters, (each) =>
    JSON.stringify([
      each.policies,
      each.webhooks,
      each.trialUntilDeny,
      !each.replacements,
      each.replacements?.tags,
    ]),
  )
  return alike.map(([cluster]) => {
    const minor = parseMinor(cluster.kubernetes)
    const more = { target: TARGET, ...(minor !== undefined && { minor }) }
    return {
      cluster: cluster.name,
      policies: selectPolicies(deployment, cluster, nodeHash),
      options: toWebhookOptions(deployment, cluster, nodeHash, more),
    }
  })
}
