import type { KubeClient } from '../../../cluster/kube-client.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { DIGEST_MAP, type MappedTag, parseMap } from '../../webhook/digest-map/format.ts'
import { CLUSTER_ROLES } from '../verified-list/role.ts'

/** Records how many owners the last refresh has left out, because the map is full. */
export const LEFT_OUT_ANNOTATION = 'countersign.dev/owners-left-out'

export interface StoredMap {
  role: JsonObject
  tags: MappedTag[]
  /** The value of `LEFT_OUT_ANNOTATION`, or 0. */
  leftOut: number
}

/**
 * Reads the digest map. Returns undefined if the cluster has no such role. Throws as `KubeClient`
 * does.
 */
export async function readMap(client: KubeClient): Promise<StoredMap | undefined> {
  const role = await client.get(CLUSTER_ROLES, DIGEST_MAP)
  return role && parseMapRole(role)
}

export function parseMapRole(role: JsonObject): StoredMap {
  const count = stringAt(role, 'metadata', 'annotations', LEFT_OUT_ANNOTATION)
  return { role, tags: parseMap(role), leftOut: /^\d+$/.test(count) ? Number(count) : 0 }
}
