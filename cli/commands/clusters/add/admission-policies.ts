import { FIELD_MANAGER, type KubeClient } from '#shared/cluster/kube-client.ts'
import { objectPath } from '#shared/cluster/path.ts'
import { objectAt } from '#shared/json/fields.ts'
import { hasSameSpec } from '#shared/tools/fleet/inspect/cluster/digest-map.ts'
import type { Manifest } from '#shared/tools/fleet/rbac/account.ts'
import {
  applyAccount,
  getCollection,
  planAccount,
  type Write,
} from '#shared/tools/fleet/rbac/apply.ts'

// Writes admission policies and what belongs to them. Their whole `spec` has to be ours.

/** Plans the objects that are missing or differ. */
export async function planPolicies(
  client: KubeClient,
  wanted: readonly Manifest[],
): Promise<Write[]> {
  const writes: Write[] = []
  for (const object of wanted) {
    const { spec: _, ...withoutSpec } = object
    const [write] = await planAccount(client, [withoutSpec], [])
    if (write !== undefined || (await isSpecEdited(client, object)))
      writes.push({ action: write?.action ?? 'update', object })
  }
  return writes
}

async function isSpecEdited(client: KubeClient, object: Manifest): Promise<boolean> {
  if (object.spec === undefined) return false
  const stored = await client.get(getCollection(object.kind), object.metadata.name)
  return stored !== undefined && !hasSameSpec(stored, object)
}

/** A changed `spec` is replaced, since an apply would keep a match condition that somebody has added. */
export async function applyPolicies(client: KubeClient, writes: readonly Write[]): Promise<void> {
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
