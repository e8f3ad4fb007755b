import pLimit from 'p-limit'
import type { JsonObject } from '../../../json.ts'
import { withoutStandIns } from '../../../policy/digest-reads.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { groupsOf } from '../../grouped.ts'
import { hasPlaced, listPlacedImages } from '../../pod-images.ts'
import { CONCURRENT_PODS } from '../audit/evaluate-pod.ts'
import { type Listing, type ListingPorts, toRunPorts } from '../audit/listing.ts'
import { getOwnerKey } from '../audit/owners.ts'
import {
  createFormFinder,
  type FormPorts,
  hasSameImages,
  type PodForms,
} from '../audit/pinning/forms.ts'
import { listWorkloadsOnce } from '../audit/replaced.ts'
import { isEvaluatedAnyway } from '../audit/verdicts.ts'
import type { ExpectedPod } from '../verified-list/expected-pod.ts'
import { listReplacedWorkloads, type ReplacedWorkload } from '../verified-list/workloads.ts'
import { createNativeAdmission, type NativeAdmission } from './admission.ts'
import type { Fault } from './faults.ts'
import { findFaults, isSamePolicy } from './verdict.ts'

export interface Found {
  workload: ReplacedWorkload
  fault: Fault
  /** The policies in force may not have this fault. It is set in a what-if, and with `inForce`. */
  isNew: boolean | undefined
}

/** Evaluates the cluster's admission policies on each workload's next Pods, as they will be pinned. */
export async function listNativeFaults(
  listing: Listing,
  ports: ListingPorts & FormPorts,
): Promise<Found[]> {
  const { model } = listing.native
  if (model === undefined) return []
  const native = createNativeAdmission(model, listing.contents.namespaces)
  const pinNext = createNextPinner(listing, ports)
  const getKey = ({ namespace, owner }: ReplacedWorkload) => getOwnerKey(namespace, owner)
  const current = new Map((await listCurrent(listing, ports)).map((each) => [getKey(each), each]))
  const isCompared = listing.shared.current !== undefined || ports.inForce !== undefined
  const check = async (workload: ReplacedWorkload): Promise<Found[]> => {
    await ports.onProgress?.('evaluated', 0)
    const next = await pinNext(workload)
    const before = current.get(getKey(workload))
    const known = isCompared
      ? await listKnown(native, before ? await pinNext(before) : next, before !== undefined)
      : []
    const isNew = (fault: Fault) =>
      known.some((some) => !some.some((each) => isSamePolicy(each, fault)))
    const faults = next.flatMap((each) =>
      findFaults(native, withObject(each, each.forms?.pinned), {
        isNew: (fault) => before !== undefined && isNew(fault),
      }).map((fault) => ({ ...each, fault })),
    )
    const distinct = groupsOf(faults, ({ fault }) =>
      JSON.stringify([fault.isRefusal, fault.policy]),
    )
    return Promise.all(
      distinct.map(async ([first]) => ({
        workload,
        fault: await explain(native, first, first.fault),
        isNew: isCompared ? isNew(first.fault) : undefined,
      })),
    )
  }
  return (await pLimit(CONCURRENT_PODS).map(await listWorkloadsOnce(listing, ports), check)).flat()
}

/** A workload's next Pod. It has no forms if digests make no difference to the cluster's policies. */
interface NextPod {
  pod: ExpectedPod
  forms: PodForms | undefined
}

function createNextPinner(listing: Listing, ports: ListingPorts & FormPorts) {
  const { cluster, shared, contents, native } = listing
  const findForms =
    native.model?.readsImageNames && createFormFinder(shared, toRunPorts(listing, ports))
  return ({ namespace, next, running }: ReplacedWorkload): Promise<NextPod[]> => {
    const exclusion = contents.namespaces.findExclusion(namespace, cluster)
    const pin = async (pod: ExpectedPod): Promise<NextPod> => {
      if (!findForms) return { pod, forms: undefined }
      const { object, origin, sample, foreign } = pod
      const isSent =
        (!exclusion || isEvaluatedAnyway(exclusion, shared.current !== undefined)) &&
        matchesLabels(cluster.webhooks?.objectSelector ?? {}, labelsIn(sample ?? object))
      const own = listPlacedImages(object).filter((each) => !hasPlaced(foreign, each))
      const shown = origin ? (sample ?? running.at(-1)) : object
      return { pod, forms: await findForms(object, { running: shown, own, isExcluded: !isSent }) }
    }
    return Promise.all(next.filter(({ mutated }) => mutated === undefined).map(pin))
  }
}

function withObject({ pod }: NextPod, object = pod.object): ExpectedPod {
  return { ...pod, object }
}

/** Lists the faults of each form that the policies in force may give these Pods, unless nothing changes. */
async function listKnown(
  native: NativeAdmission,
  pods: readonly NextPod[],
  isMutatedOtherwise: boolean,
): Promise<Fault[][]> {
  const inForce = await Promise.all(pods.map(({ forms }) => forms?.listInForce() ?? []))
  const isPinnedOtherwise = pods.some(({ forms }, at) =>
    inForce[at]?.some((each) => forms && !hasSameImages(each, forms.pinned)),
  )
  if (!isMutatedOtherwise && !isPinnedOtherwise) return []
  const count = Math.max(1, ...inForce.map(({ length }) => length))
  // No running Pod excuses a refusal under other MutatingPolicies, so that only they make the difference.
  const options = { isNew: () => isMutatedOtherwise }
  return Array.from({ length: count }, (_, form) =>
    pods.flatMap((each, at) =>
      findFaults(native, withObject(each, inForce[at]?.[form] ?? inForce[at]?.at(-1)), options),
    ),
  )
}

async function explain(native: NativeAdmission, next: NextPod, fault: Fault): Promise<Fault> {
  const passes = (object: JsonObject) =>
    !findFaults(native, withObject(next, object)).some((each) => isSamePolicy(each, fault))
  const cause = fault.isRefusal ? await next.forms?.explain(passes) : undefined
  const message = withoutStandIns(fault.message)
  return { ...fault, message: cause ? `${message}; ${cause}` : message }
}

/** In a what-if with MutatingPolicies, lists the workloads as the current ones would change them. */
async function listCurrent(listing: Listing, ports: ListingPorts): Promise<ReplacedWorkload[]> {
  const { plan, current } = listing.shared.mutations
  if (current === undefined || plan.variants.length + current.variants.length === 0) return []
  const shared = { ...listing.shared, mutations: { plan: current, current: undefined } }
  return listReplacedWorkloads({ ...listing, shared }, ports)
}
