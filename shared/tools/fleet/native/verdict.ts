import { readContainerImages } from '../../../admission/rewritten-images.ts'
import { objectAt, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { listImages, withContainerImages } from '../../pod-images.ts'
import type { ExpectedPod } from '../verified-list/expected-pod.ts'
import type { NativeAdmission } from './admission.ts'
import type { Fault } from './faults.ts'

export interface VerdictOptions {
  /** True for a refusal that a running Pod must not excuse, because a what-if has brought it. */
  isNew?: (fault: Fault) => boolean
}

/**
 * Says why the cluster's admission policies may not admit a Pod, or the Job that comes before it. The
 * Pod's object has to have the digests that it would get.
 */
export function findFaults(
  native: NativeAdmission,
  pod: ExpectedPod,
  options: VerdictOptions = {},
): Fault[] {
  const { origin, sender, object } = pod
  if (origin === undefined) return checkOperatorPod(native, pod)
  const { job } = origin
  const ofJob = job && [
    ...native.mutate(job.sent, 'CronJob').finish(job.stored).faults,
    ...native.validate(job.stored, 'CronJob'),
  ]
  return [
    ...(ofJob ?? []),
    ...native.mutate(origin.pod, sender).finish(object).faults,
    ...validateTemplatePod(native, pod, origin.pod, options),
  ]
}

export function isSamePolicy(a: Fault, b: Fault): boolean {
  return a.policy?.kind === b.policy?.kind && a.policy?.name === b.policy?.name
}

/** Other webhooks and LimitRanges change a Pod too, and only a running Pod shows how. */
function validateTemplatePod(
  native: NativeAdmission,
  pod: ExpectedPod,
  sent: JsonObject,
  { isNew }: VerdictOptions,
): Fault[] {
  const { object, sample, sender, mutated, injected = [] } = pod
  const faults = native.validate(object, sender)
  const isRefusedBy = (others: () => readonly Fault[], fault: Fault) =>
    others().some((each) => isSamePolicy(each, fault))
  const validateOnce = (get: () => JsonObject) => {
    let found: Fault[] | undefined
    return () => (found ??= native.validate(get(), sender))
  }
  const ofSent = validateOnce(() => sent)
  if (sample === undefined) {
    return faults.map((fault) => {
      if (!fault.isRefusal || isNew?.(fault)) return fault
      return injected.length > 0 && !isRefusedBy(ofSent, fault)
        ? toDoubt(fault, 'it refuses a container that is known only from an older Pod')
        : fault
    })
  }
  const ofSample = validateRunning(native, asNextPod(sample, object), sender)
  // The running Pod may pass because of a MutatingPolicy, which `mutated` says is skipped.
  const isRepaired = (fault: Fault) =>
    fault.isRefusal &&
    mutated === undefined &&
    !isNew?.(fault) &&
    !isRefusedBy(() => ofSample, fault) &&
    isRefusedBy(ofSent, fault)
  const added = ofSample
    .filter((each) => !isRefusedBy(() => faults, each))
    .map((each) =>
      each.isRefusal ? toDoubt(each, 'it admits the template, but refuses the running Pod') : each,
    )
  return [...faults.filter((each) => !isRepaired(each)), ...added]
}

/** Without a template, only a running Pod is known, which the policies may have changed already. */
function checkOperatorPod(native: NativeAdmission, { object, sender }: ExpectedPod): Fault[] {
  const pod = asNextPod(object, {})
  const again = native.mutate(pod, sender).finish()
  const message =
    'a MutatingAdmissionPolicy would change the images of the running Pod, and the Pod that its operator sends is not known'
  return [
    ...again.faults.map((each) => toDoubt(each, each.message)),
    ...(isJsonEqual(listImages(pod), listImages(again.object))
      ? []
      : [{ isRefusal: false, message }]),
    ...native.validate(again.object, sender),
  ]
}

/** A running Pod may be older than a MutatingAdmissionPolicy that would make it pass. */
function validateRunning(native: NativeAdmission, pod: JsonObject, sender: string): Fault[] {
  const faults = native.validate(pod, sender)
  if (faults.length === 0 || !native.hasMutations) return faults
  return native.validate(native.mutate(pod, sender).finish().object, sender)
}

/** Returns a running Pod as it would be created again: unscheduled, and with the images of `next`. */
export function asNextPod(running: JsonObject, next: JsonObject): JsonObject {
  const { nodeName: _, ephemeralContainers: __, ...spec } = objectAt(running, 'spec')
  const nodeName = stringAt(next, 'spec', 'nodeName')
  const images = readContainerImages(next)
  return withContainerImages(
    { ...running, spec: { ...spec, ...(nodeName && { nodeName }) } },
    (own, name) => images.get(name) ?? own,
  )
}

function toDoubt({ policy }: Fault, message: string): Fault {
  return { isRefusal: false, policy, message }
}
