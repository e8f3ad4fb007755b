import { getPodTemplate } from '../image/extract.ts'
import type { RequestView } from '../policy/request-view.ts'
import { policyKey } from '../policy/types.ts'
import { toPassingError } from './failures/out-of-step.ts'
import type { Finding } from './finding.ts'

/** The findings about one request, whose policies saw its images in two ways. */
export interface Spellings {
  /** They saw the names that the sender wrote. */
  written: readonly Finding[]
  /** They saw these images with their digests. */
  pinned: readonly Finding[]
  images: readonly string[]
}

/**
 * Gives each policy one finding. A pinned template has to pass in both spellings, because its Pods
 * get the second. For any other object, no seal says which spelling is the sender's, so a policy
 * that tells them apart cannot decide.
 */
export function joinSpellings(
  { written, pinned, images }: Spellings,
  { request }: RequestView,
): Finding[] {
  const isTemplate = getPodTemplate(request) !== undefined
  const [first, second] = isTemplate ? [written, pinned] : [pinned, written]
  const joined = new Map(first.map((each) => [toKey(each), each]))
  const failing = new Map(second.filter(isFailing).map((each) => [toKey(each), each]))
  for (const key of new Set([...joined.keys(), ...failing.keys()])) {
    const [own, other] = [joined.get(key), failing.get(key)]
    const failsFirst = own !== undefined && isFailing(own)
    if (isTemplate) {
      if (other && !failsFirst)
        joined.set(key, { ...other, ended: [describePinnedTemplate(images)] })
    } else if (failsFirst !== (other !== undefined)) {
      const failure = other ?? own
      if (failure) joined.set(key, toPassingError(failure, describeUnsealed(images)))
    }
  }
  return [...joined.values()]
}

function toKey({ prepared: { policy } }: Finding): string {
  return `${policy.kind} ${policyKey(policy)} ${policy.autogen}`
}

function isFailing({ status, excuse }: Finding): boolean {
  return (status === 'fail' || status === 'error') && excuse === undefined
}

/** The remark on a failure that only the pinned spelling of a template has. */
export function describePinnedTemplate(images: readonly string[]): string {
  return `the workload is pinned, so its Pods name ${images.join(', ')}: let the policy and its exceptions ignore the digest, as image.split('@')[0] does, or annotate the workload with countersign.dev/pin: pods`
}

function describeUnsealed(images: readonly string[]): string {
  return `no seal says who has added the digest of ${images.join(', ')}, and the verdict depends on that, because the mutate function or its key service is down: try again. If this lasts, remove any annotations of Countersign from the manifest, or else an operator has to run \`countersign status\``
}
