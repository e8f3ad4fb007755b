import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { joinFirst } from '#shared/listing.ts'
import { findBlockedMap } from '#shared/tools/fleet/inspect/blocked-map.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { groupsOf } from '#shared/tools/grouped.ts'

/** A warning names at most this many clusters. */
const MAX_NAMES = 3

/** Says so if a cluster asks for the digest map, and the policies keep it from working. */
export async function warnOfBlockedMap(deployment: Deployment): Promise<Diagnostic[]> {
  const found = []
  for (const cluster of deployment.config.clusters)
    for (const { problem, policy } of await findBlockedMap({ deployment, cluster, hash: nodeHash }))
      found.push({ cluster: cluster.name, policy, text: formatProblem(problem) })
  return groupsOf(found, ({ text }) => text).map((same) => {
    const [{ policy, text }] = same
    const names = joinFirst(
      same.map(({ cluster }) => cluster),
      MAX_NAMES,
    )
    const message = `in ${same.length === 1 ? 'cluster' : 'the clusters'} ${names}, ${text}`
    return { path: `${policy.source}:1`, message }
  })
}
