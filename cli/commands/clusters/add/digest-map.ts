import { badInput } from '#cli/common/errors.ts'
import { type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import {
  listMapObjects,
  MAP_UNSUPPORTED,
  servesMapPolicy,
} from '#shared/tools/fleet/inspect/cluster/digest-map.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { describeManifest, getCollection, type Write } from '#shared/tools/fleet/rbac/apply.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { formatSetupCommand } from '#shared/tools/fleet/rbac/verified-list.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'
import type { Plan } from '../carry-out.ts'
import { planPolicies } from './admission-policies.ts'
import type { Inspected } from './inspect.ts'

// Sets up the digest map in a cluster.

async function canHaveMap({ client, kubernetes }: Inspected): Promise<boolean> {
  return (parseMinor(kubernetes) ?? 0) >= DIGEST_MAP_MINOR && servesMapPolicy(client)
}

/** Throws if a cluster whose entry has `replacements.tags` is too old for it. */
export async function checkMapKey(found: Inspected): Promise<void> {
  if (!(await canHaveMap(found))) throw badInput(formatProblem(MAP_UNSUPPORTED))
}

/**
 * Decides whether a new list gets `replacements.tags`. The policy and its binding are dry-run,
 * because a managed platform or the login's roles may refuse them, and the list works without.
 */
export async function choosesMap(plan: Plan, found: Inspected): Promise<boolean> {
  if (!(await canHaveMap(found))) return false
  const { policy, binding } = createMap({ name: plan.cluster })
  try {
    for (const object of [policy, binding])
      await found.client.apply(getCollection(object.kind), object, { force: true, dryRun: true })
    return true
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError && thrown.code === 'CLUSTER_REFUSED')) throw thrown
    plan.warnings.push(
      `replacements.tags is not set, because the cluster refuses the digest map's policy (${thrown.message}): if an administrator may create it, set that key, and have them run this again`,
    )
    return false
  }
}

/**
 * Plans the map's objects, or their deletion if the cluster lacks `replacements.tags`. The policy
 * or its binding may have been deleted or changed in an emergency, so nothing is written unless
 * `mayRestore`.
 */
export async function planMap(
  plan: Plan,
  client: KubeClient,
  cluster: ClusterConfig,
  mayRestore: boolean,
): Promise<Write[]> {
  if (!cluster.replacements?.tags)
    return (await listMapObjects(client, cluster)).map((object) => ({ action: 'delete', object }))
  const writes = await planPolicies(client, Object.values(createMap(cluster)))
  if (mayRestore || writes.length === 0) return writes
  const names = writes.map(({ object }) => describeManifest(object)).join(', ')
  plan.warnings.push(
    `these objects of the digest map are missing or differ, and stay so, because that is how the map is turned off in an emergency: ${names}; to restore it, run \`${formatSetupCommand(cluster.name)}\``,
  )
  return []
}
