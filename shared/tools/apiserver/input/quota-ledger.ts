import { getName, objectAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ClusterState } from '../context.ts'
import {
  type Amounts,
  amountsAt,
  isPositive,
  times,
  totalAmounts,
} from '../kinds/plugins/amounts.ts'
import { findExceeded, getUsage, hasStatus, QUOTAS } from '../kinds/plugins/resource-quota.ts'
import { resourceText, StatusError } from '../status.ts'
import type { ChainRequest } from '../types.ts'
import { listDependents, type QuotaCharge, type StoredCharges } from './quota-charges.ts'
import type { Rollout } from './rollout.ts'

/**
 * Sends a controller's request, and returns the object if it is admitted. `replica` is a label such
 * as "replica 3 of 5", unless this is the first.
 */
type SendReplica = (replica?: string) => Promise<JsonObject | undefined>

/** Adds up what the objects of one apply use of the cluster's quotas. */
export class QuotaLedger {
  readonly #getCluster: () => ClusterState
  readonly #stored: StoredCharges
  readonly #all: QuotaCharge[] = []
  readonly #byNamespace = new Map<string, QuotaCharge[]>()
  /** The use of each quota, and how many charges of its namespace that includes. */
  readonly #sums = new WeakMap<JsonObject, { used: Amounts; included: number }>()

  constructor(getCluster: () => ClusterState, stored: StoredCharges) {
    this.#getCluster = getCluster
    this.#stored = stored
  }

  /** Marks the present, for `listSince`. */
  get mark(): number {
    return this.#all.length
  }

  hasQuota(namespace: string | undefined): boolean {
    return !!namespace && this.#getCluster().list(QUOTAS, namespace).length > 0
  }

  /** Implements `ClusterState.getQuotaUse`. */
  readonly getUse = (quota: JsonObject): Amounts => {
    const namespace = stringAt(quota, 'metadata', 'namespace')
    const charges = this.#byNamespace.get(namespace) ?? []
    const known = this.#sums.get(quota) ?? { used: this.#getFirstUse(quota), included: 0 }
    const used = addCharges(quota, known.used, charges.slice(known.included))
    this.#sums.set(quota, { used, included: charges.length })
    // A status may be older than the workloads that were given with it.
    return new Map([...used].map(([name, amount]) => [name, isPositive(amount) ? amount : '0']))
  }

  /** Charges an admitted object in place of its stored version. */
  chargeWrite(resource: string, object: JsonObject, old: JsonObject | null): void {
    this.#add({ resource, object, count: 1 })
    if (old) this.#add({ resource, object: old, count: -1 })
  }

  listSince(mark: number): QuotaCharge[] {
    return this.#all.slice(mark)
  }

  cancel(charges: readonly QuotaCharge[]): void {
    for (const each of charges) this.#add({ ...each, count: -each.count })
  }

  /** Frees the quota of the Pods that go before any new one starts. */
  beginRollout(rollout: Rollout): void {
    for (const each of this.#listOldPods(rollout))
      this.#add({ ...each, count: -rollout.removesFirst })
  }

  /**
   * Sends a controller's request once, and charges it for every replica. If they do not all fit,
   * it also sends the first one that does not, to get the API server's refusal, and returns false.
   */
  async chargeReplicas(request: ChainRequest, rollout: Rollout, send: SendReplica) {
    const object = await send()
    if (object === undefined) return false
    if (!this.hasQuota(request.namespace)) return true
    const resource = resourceText(request.resource)
    const isPod = resource === 'pods'
    const total = isPod ? rollout.starts : resource === 'persistentvolumeclaims' ? rollout.adds : 1
    const old = isPod ? this.#listOldPods(rollout) : []
    const waiting = rollout.removes - rollout.removesFirst
    // Each new Pod lets one more old Pod go.
    const after = (count: number) => [
      { resource, object, count },
      ...old.map((each) => ({ ...each, count: -Math.min(count, waiting) })),
    ]
    const fitting = findLargest(total, (count) => this.#fits(resource, object, after(count - 1)))
    for (const each of after(fitting)) this.#add(each)
    if (fitting >= total) return true
    return (await send(`replica ${fitting + 1} of ${total}`)) !== undefined
  }

  /** What only a cluster knows about the number of a workload's Pods. */
  listAssumptions(workload: JsonObject, rollout: Rollout): string[] {
    const namespace = stringAt(workload, 'metadata', 'namespace')
    if (rollout.starts === 0 || !this.hasQuota(namespace)) return []
    const subject = `${stringAt(workload, 'kind')} ${namespace}/${getName(workload)}`
    if (workload.kind === 'DaemonSet')
      return [`${subject} uses quota for ${rollout.starts} of the nodes, and runs on no others`]
    return rollout.isScheduled
      ? [`${subject} runs one Job at a time, and that Job uses no quota that later objects need`]
      : []
  }

  #add(charge: QuotaCharge): void {
    const namespace = stringAt(charge.object, 'metadata', 'namespace')
    if (namespace === '' || charge.count === 0) return
    const charges = this.#byNamespace.get(namespace) ?? []
    this.#byNamespace.set(namespace, charges)
    charges.push(charge)
    this.#all.push(charge)
  }

  #getFirstUse(quota: JsonObject): Amounts {
    if (hasStatus(quota)) return amountsAt(quota, 'status', 'used')
    const stored = this.#stored.get(stringAt(quota, 'metadata', 'namespace'))
    return addCharges(quota, new Map(), [...stored.values()].flat())
  }

  #listOldPods({ old, removes }: Rollout): QuotaCharge[] {
    if (!old || removes === 0 || !this.hasQuota(stringAt(old, 'metadata', 'namespace'))) return []
    return listDependents(old, this.#getCluster()).filter(({ resource }) => resource === 'pods')
  }

  /** True if there is room for the object after these further charges. */
  #fits(resource: string, object: JsonObject, charges: readonly QuotaCharge[]): boolean {
    const quotas = this.#getCluster().list(QUOTAS, stringAt(object, 'metadata', 'namespace'))
    try {
      return quotas.every((quota) => {
        const used = addCharges(quota, this.getUse(quota), charges)
        return findExceeded(quota, used, getUsage(quota, resource, object)).length === 0
      })
    } catch (thrown) {
      // Amounts that cannot be added are refused when the request is sent.
      if (thrown instanceof StatusError) return false
      throw thrown
    }
  }
}

function addCharges(quota: JsonObject, used: Amounts, charges: readonly QuotaCharge[]): Amounts {
  const amounts = charges.map(({ resource, object, count }) => {
    const usage = [...getUsage(quota, resource, object)]
    return new Map(usage.map(([name, amount]) => [name, times(amount, count)]))
  })
  return totalAmounts([used, ...amounts])
}

/** Bisects for the largest count from 1 to `total` that fits, since replicas can be millions. */
function findLargest(total: number, fits: (count: number) => boolean): number {
  let [low, high] = [1, total]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (fits(middle)) low = middle
    else high = middle - 1
  }
  return low
}

/**
 * The status that the controller gives a stored quota once it has new limits. Admission reads only
 * that. `assumption` names the limits whose use the old status does not report.
 */
export function updateQuotaStatus(
  quota: JsonObject,
  status: JsonObject,
): { status: JsonObject; assumption: string | undefined } {
  const hard = objectAt(quota, 'spec', 'hard')
  const used = objectAt(status, 'used')
  const added = Object.keys(hard).filter((name) => !Object.hasOwn(used, name))
  const name = `${stringAt(quota, 'metadata', 'namespace')}/${getName(quota)}`
  return {
    status: { hard, used: { ...Object.fromEntries(added.map((each) => [each, '0'])), ...used } },
    assumption:
      added.length > 0
        ? `no stored object uses ${added.join(', ')}, which ResourceQuota ${name} did not limit before`
        : undefined,
  }
}
