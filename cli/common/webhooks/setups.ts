import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { getSignerSetting } from '#shared/policy/default-deny.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { selectPolicies, toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import type { WebhookOptions } from '#shared/tools/webhook/types.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'

export const TARGET = { kind: 'url', base: '' } as const

/** What the webhooks of a cluster are generated from. */
export interface WebhookSetup {
  /** Absent for policies that are checked apart from the clusters of a config. */
  cluster?: string
  policies: readonly CompiledPolicy[]
  options: WebhookOptions
}

/** A project, or only some policies with the config that they are meant for, if there is one. */
export type ProjectOrPolicies =
  Deployment | { policies: readonly CompiledPolicy[]; config?: Config | undefined; isPartial: true }

/**
 * Lists one setup for each group of clusters whose policies are divided into the same webhooks.
 * Policies without a config get the options of `fallback`.
 */
export function listWebhookSetups(
  subject: ProjectOrPolicies,
  fallback: WebhookOptions,
): WebhookSetup[] {
  if (!('isPartial' in subject)) return listOfClusters(subject)
  const [first] = subject.config?.clusters ?? []
  if (first === undefined) return [{ policies: subject.policies, options: fallback }]
  const options = { target: TARGET, ...getSignerSetting(first) }
  return [{ policies: subject.policies, options }]
}

function listOfClusters(deployment: Deployment): WebhookSetup[] {
  const alike = groupsOf(deployment.config.clusters, (each) =>
    JSON.stringify([
      each.policies,
      each.webhooks,
      !each.api,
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
