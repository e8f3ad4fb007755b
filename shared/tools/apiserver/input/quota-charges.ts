import { fieldAt, objectAt, stringAt, withFields } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import { grouped } from '../../grouped.ts'
import type { ClusterState } from '../context.ts'
import { fixedRandom } from '../generated.ts'
import { asStored, pastContext } from '../server/stored.ts'
import { resourceText, StatusError } from '../status.ts'
import { getIdentity } from './cluster.ts'
import { listControllerRequests } from './controllers.ts'
import { countPods } from './rollout.ts'

/** Copies of an object that begin to use quota, or cease to if `count` is negative. */
export interface QuotaCharge {
  resource: string
  object: JsonObject
  count: number
}

/** What the objects from before an apply use. A quota without a status starts from this. */
export class StoredCharges {
  readonly #cluster: ClusterState
  readonly #list: () => Iterable<JsonObject>
  #objects: ReadonlyMap<string, readonly JsonObject[]> | undefined
  readonly #charges = new Map<string, Map<string, QuotaCharge[]>>()

  /** `list` gives the objects with their namespaces. Of two with one name, the last counts. */
  constructor(cluster: ClusterState, list: () => Iterable<JsonObject>) {
    this.#cluster = cluster
    this.#list = list
  }

  /** By the identity of the object that causes them. */
  get(namespace: string): ReadonlyMap<string, readonly QuotaCharge[]> {
    const known = this.#charges.get(namespace)
    if (known !== undefined) return known
    this.#objects ??= grouped(this.#list(), (each) => stringAt(each, 'metadata', 'namespace'))
    const objects = this.#objects.get(namespace) ?? []
    const hasPods = objects.some(({ kind }) => kind === 'Pod')
    const charges = new Map<string, QuotaCharge[]>()
    for (const each of objects) {
      const own = toCharge(each, 1, this.#cluster)
      if (own === undefined) continue
      // The Pods of a ReplicaSet are counted with its Deployment.
      const isOwned = fieldAt(each, 'metadata', 'ownerReferences') !== undefined
      const isCounted = hasPods || isOwned || each.kind === 'CronJob'
      const made = isCounted ? [] : listDependents(own.object, this.#cluster)
      charges.set(getIdentity(each), [own, ...made])
    }
    this.#charges.set(namespace, charges)
    return charges
  }
}

/** The ReplicaSet, claims and Pods that a stored workload has, as far as its spec tells. */
export function listDependents(workload: JsonObject, cluster: ClusterState): QuotaCharge[] {
  const spec = withFields(objectAt(workload, 'spec'), { paused: undefined })
  const view = { cluster, startedAt: 0, random: fixedRandom() }
  return listControllerRequests({ object: { ...workload, spec } }, view).flatMap(({ object }) => {
    const made = toCharge(object, object.kind === 'ReplicaSet' ? 1 : countPods(workload), cluster)
    return made ? [made, ...listDependents(made.object, cluster)] : []
  })
}

/** Undefined for an object that no API server would have stored in a namespace. */
function toCharge(
  given: JsonObject,
  count: number,
  cluster: ClusterState,
): QuotaCharge | undefined {
  const served = cluster.catalog.resourceOf(stringAt(given, 'apiVersion'), stringAt(given, 'kind'))
  if (!served?.isNamespaced) return undefined
  try {
    const decoded = served.kind.withDefaults(served.kind.decode(given).object)
    const object = asStored(decoded, served, pastContext(cluster, 0))
    return { resource: resourceText(served.gvr), object, count }
  } catch (thrown) {
    if (thrown instanceof DecodeError || thrown instanceof StatusError) return undefined
    throw thrown
  }
}
