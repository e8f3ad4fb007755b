import { badInput } from '#cli/common/errors.ts'
import { FIELD_MANAGER, type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import { objectPath } from '#shared/cluster/path.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { objectAt } from '#shared/json/fields.ts'
import {
  hasSameSpec,
  listMapObjects,
  MAP_UNSUPPORTED,
  servesMapPolicy,
} from '#shared/tools/fleet/inspect/cluster/digest-map.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import type { Manifest } from '#shared/tools/fleet/rbac/account.ts'
import {
  applyAccount,
  describeManifest,
  getCollection,
  planAccount,
  type Write,
} from '#shared/tools/fleet/rbac/apply.ts'
import { createMap } from '#shared/tools/fleet/rbac/digest-map.ts'
import { formatSetupCommand } from '#shared/tools/fleet/rbac/verified-list.ts'
import { DIGEST_MAP_MINOR } from '#shared/tools/webhook/digest-map/format.ts'
import { parseMinor } from '#shared/tools/webhook/version.ts'
import type { Plan } from '../carry-out.ts'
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
  const writes: Write[] = []
  for (const object of Object.values(createMap(cluster))) {
    const { spec: _, ...withoutSpec } = object
    const [write] = await planAccount(client, [withoutSpec], [])
    if (write !== undefined || (await isSpecEdited(client, object)))
      writes.push({ action: write?.action ?? 'update', object })
  }
  if (mayRestore || writes.length === 0) return writes
  const names = writes.map(({ object }) => describeManifest(object)).join(', ')
  plan.warnings.push(
    `these objects of the digest map are missing or differ, and stay so, because that is how the map is turned off in an emergency: ${names}; to restore it, run \`${formatSetupCommand(cluster.name)}\``,
  )
  return []
}

async function isSpecEdited(client: KubeClient, object: Manifest): Promise<boolean> {
  if (object.spec === undefined) return false
  const stored = await client.get(getCollection(object.kind), object.metadata.name)
  return stored !== undefined && !hasSameSpec(stored, object)
}

/** A changed `spec` is replaced, since an apply would keep a match condition that somebody has added. */
export async function applyMap(client: KubeClient, writes: readonly Write[]): Promise<void> {
  for (const write of writes) {
    const { kind, metadata, spec } = write.object
    const collection = getCollection(kind)
    const isReplaced = write.action === 'update' && spec !== undefined
    const stored = isReplaced ? await client.get(collection, metadata.name) : undefined
    if (stored === undefined) {
      await applyAccount(client, [write])
      continue
    }
    const labels = { ...objectAt(stored, 'metadata', 'labels'), ...metadata.labels }
    await client.send({
      method: 'PUT',
      path: objectPath(collection, metadata.name),
      query: { fieldManager: FIELD_MANAGER },
      body: { ...write.object, metadata: { ...objectAt(stored, 'metadata'), labels } },
    })
  }
}
