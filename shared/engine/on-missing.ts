import { isPatchable } from '../admission/patchable.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { isPod } from '../admission/workloads.ts'
import { isPinned } from '../image/pin.ts'
import { denies } from '../policy/decide.ts'
import { mayMatchImage } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { policyKey } from '../policy/types.ts'
import { getAnnotation, hasAnnotations, OUTCOMES_ANNOTATION } from '../seal/annotation.ts'
import type { FactSet } from '../seal/facts.ts'
import { type Finding, finding } from './finding.ts'
import type { EngineRun } from './instance.ts'

// The rules of `outcomes.onMissing: deny`, under which validate trusts the seal and verifies
// nothing.

/**
 * True when mutate can have left a seal: not on objects it never patches, nor on subresources,
 * whose annotations are not stored. Those are verified live, or all of them would be denied.
 */
export function canCarrySeal(request: AdmissionRequest): boolean {
  return isPatchable(request) && (request.subResource ?? '') === ''
}

/**
 * A seal is about digests. So this is false for a tag that mutate does not resolve: one that the old
 * object already had, and one that none of these policies pins.
 */
export function canBeSealed(
  image: string,
  view: RequestView,
  policies: readonly PreparedPolicy[],
): boolean {
  if (isPinned(image)) return true
  const isNew = view.update === undefined || view.update.added.has(image)
  return (
    isNew && policies.some((each) => each.policy.mutateDigest && mayMatchImage(each, view, image))
  )
}

/**
 * True for a workload under `onMissing: deny`. Its exempt tags are not pinned, and validate cannot
 * verify them for default deny, so mutate seals their digests.
 */
export function sealsExemptTags({ request }: RequestView, { instance }: EngineRun): boolean {
  return instance.options.outcomes.onMissing === 'deny' && !isPod(request)
}

/**
 * Gives Kyverno's denial for an object without the outcomes annotation; undefined if it has one, or
 * if no policy denies.
 */
export function checkOutcomesAnnotation(
  { object }: AdmissionRequest,
  policies: readonly PreparedPolicy[],
): string | undefined {
  if (!policies.some(({ policy }) => denies(policy))) return undefined
  if (!hasAnnotations(object)) return 'annotations not present on object, image verification failed'
  if (getAnnotation(object, OUTCOMES_ANNOTATION) === undefined) {
    return `${OUTCOMES_ANNOTATION} annotation not present`
  }
  return undefined
}

/** Fails every policy that the seal does not list as evaluated. */
export function failUnevaluated(policies: readonly PreparedPolicy[], facts: FactSet): Finding[] {
  return policies
    .filter(({ policy }) => !facts.covers(policyKey(policy), policy.hash))
    .map((prepared) => ({ ...finding(prepared, 'fail', 'policy not evaluated'), isMissing: true }))
}
