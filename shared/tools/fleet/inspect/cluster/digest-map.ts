import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import { AdmissionError } from '../../../../errors.ts'
import { isServed } from '../../../../events/report-store.ts'
import { getName } from '../../../../json/fields.ts'
import { isRecord, type JsonObject } from '../../../../json.ts'
import { compareTexts } from '../../../../policy/types.ts'
import { DIGEST_MAP, DIGEST_MAP_MINOR } from '../../../webhook/digest-map/format.ts'
import type { Manifest } from '../../rbac/account.ts'
import { getCollection } from '../../rbac/apply.ts'
import { MAP_KINDS } from '../../rbac/digest-map.ts'
import { isOwn } from '../../role-store.ts'
import { fail, PINNING_COST, type Problem } from '../problems.ts'

// Reads what a cluster has of the digest map.

export const MAP_UNSUPPORTED = fail(
  'digest-map-unsupported',
  `replacements.tags is set, but the cluster does not serve MutatingAdmissionPolicy v1, which came with Kubernetes 1.${DIGEST_MAP_MINOR}`,
  `remove tags from the cluster's replacements, and pin its workloads instead (docs/reference/verified-list.md#pin-the-workloads); ${PINNING_COST}`,
)

/** Asks the discovery, since an emulated version or a flag can take the kind from a newer server. */
export async function servesMapPolicy(client: KubeClient): Promise<boolean> {
  try {
    return await isServed(client, getCollection('MutatingAdmissionPolicy'))
  } catch (thrown) {
    if (thrown instanceof KubeStatusError && thrown.status === 404) return false
    throw thrown
  }
}

/** Returns the problem of a cluster that has `replacements.tags` and cannot use it. */
export async function checkMapSupport(
  client: KubeClient,
  { replacements }: Pick<ClusterConfig, 'replacements'>,
): Promise<Problem | undefined> {
  return replacements?.tags && !(await servesMapPolicy(client)) ? MAP_UNSUPPORTED : undefined
}

/** Lists the kinds of the map's objects that the cluster serves, in the order in which they are deleted. */
export async function listMapKinds(client: KubeClient): Promise<readonly string[]> {
  return (await servesMapPolicy(client)) ? MAP_KINDS : ['ClusterRole']
}

/** Reads the cluster's own objects of the map, in that order. Throws as `KubeClient` does. */
export async function readMapObjects(
  client: KubeClient,
  cluster: ClusterConfig,
): Promise<Manifest[]> {
  const found: Manifest[] = []
  for (const kind of await listMapKinds(client)) {
    const collection = getCollection(kind)
    const stored = await client.get(collection, DIGEST_MAP, { metadataOnly: true })
    if (stored !== undefined && getName(stored) === DIGEST_MAP && isOwn(stored, cluster))
      found.push({ apiVersion: collection.apiVersion, kind, metadata: { name: DIGEST_MAP } })
  }
  return found
}

/**
 * As `readMapObjects`. But without `replacements.tags`, a login is not expected to have a right on
 * these objects, so a failure is no error.
 */
export function listMapObjects(client: KubeClient, cluster: ClusterConfig): Promise<Manifest[]> {
  return readMapObjects(client, cluster).catch((thrown: unknown) => {
    if (cluster.replacements?.tags || !(thrown instanceof AdmissionError)) throw thrown
    return []
  })
}

/** Compares the whole `spec`, because a field that somebody has added can turn the policy off. */
export function hasSameSpec(stored: JsonObject, wanted: Manifest): boolean {
  return JSON.stringify(stored.spec, toComparable) === JSON.stringify(wanted.spec, toComparable)
}

/** Sorts the keys, and leaves out the empty collections that the API server does not store. */
function toComparable(key: string, value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 0 ? undefined : value
  if (!isRecord(value)) return value
  const fields = Object.entries(value).sort(([a], [b]) => compareTexts(a, b))
  return key === 'matchLabels' && fields.length === 0 ? undefined : Object.fromEntries(fields)
}
