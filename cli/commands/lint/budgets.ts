import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { listSome } from '#shared/listing.ts'
import { policyKey } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { listLosses } from '#shared/tools/webhook/verified-list/losses.ts'

/** Says what a budget of the verified list keeps from coming back in an outage. */
export async function warnOfBudgets(deployment: Deployment): Promise<Diagnostic[]> {
  const found = []
  for (const cluster of deployment.config.clusters) {
    const lists = await findVerifiedLists({ deployment, cluster, hash: nodeHash })
    for (const { policy, message } of listLosses(lists))
      found.push({ cluster: cluster.name, policy, text: `policy ${policyKey(policy)} ${message}` })
  }
  return groupsOf(found, ({ text }) => text).map((same) => {
    const [{ policy, text }] = same
    const names = listSome(same.map(({ cluster }) => cluster))
    const message = `in ${same.length === 1 ? 'cluster' : 'the clusters'} ${names}, ${text}`
    return { path: `${policy.source}:1`, message }
  })
}
