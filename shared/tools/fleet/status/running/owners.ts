import pLimit from 'p-limit'
import { findController } from '../../../../admission/owner.ts'
import { toApiVersion } from '../../../../admission/workloads.ts'
import { type KubeClient, KubeStatusError } from '../../../../cluster/kube-client.ts'
import type { JsonObject } from '../../../../json.ts'
import { groupsOf } from '../../../grouped.ts'
import { getRepository } from '../../../pod-images.ts'
import { WORKLOAD_RESOURCES } from '../../audit/resources.ts'
import type { SampledPod } from '../../inspect/check/sampled-pod.ts'

/** The most owners that are read in one cluster, since each takes a request. */
const MAX_OWNERS = 50
const OWNERS_AT_ONCE = 8

export interface Owners {
  /** The ReplicaSet, Job or other workload whose template has made each Pod. */
  byPod: ReadonlyMap<SampledPod, JsonObject>
  /** True if the login was forbidden to list at least one owner. */
  isForbidden: boolean
}

/**
 * Reads the owners of these Pods. If there are too many, it prefers Pods whose images come from
 * different registries and paths.
 */
export async function readOwners(client: KubeClient, pods: readonly SampledPod[]): Promise<Owners> {
  const owned = pods.flatMap((pod) => {
    const owner = findController(pod.object)
    const known = WORKLOAD_RESOURCES.find(
      ({ group, kind }) => kind === owner?.kind && toApiVersion(group) === owner.apiVersion,
    )
    return owner && known ? { pod, owner, resource: known.resource } : []
  })
  const getPaths = ({ images }: SampledPod) =>
    images.map((image) => getRepository(image).replace(/[^/]*$/, '')).join()
  const chosen = groupsOf(owned, ({ pod }) => getPaths(pod))
    .flatMap((same) => same.map((each, rank) => ({ ...each, rank })))
    .sort((a, b) => a.rank - b.rank)
    .slice(0, MAX_OWNERS)
  const byPod = new Map<SampledPod, JsonObject>()
  let isForbidden = false
  await pLimit(OWNERS_AT_ONCE).map(chosen, async ({ pod, owner, resource }) => {
    const { apiVersion, kind, name } = owner
    const collection = { apiVersion, resource, namespace: pod.namespace.name }
    try {
      // This lists by name, because the audit's role has `list` on workloads but not `get`.
      const [found] = await client.list(collection, (item) => item, {
        fieldSelector: `metadata.name=${name}`,
      })
      if (found) byPod.set(pod, { ...found, apiVersion, kind })
    } catch (thrown) {
      if (!(thrown instanceof KubeStatusError)) throw thrown
      isForbidden ||= thrown.status === 403
    }
  })
  return { byPod, isForbidden }
}
