import { isControllerOwned, isEmptyReplicaSet } from '../admission/owner.ts'
import { isPod } from '../admission/workloads.ts'
import { getPodTemplate } from '../image/extract.ts'
import { lazy } from '../lazy.ts'
import { hasNamedDigests, mayPin } from '../policy/may-pin.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { findTags, isNewAt } from '../policy/tags.ts'
import { isOnTrial } from '../policy/trial.ts'
import { type Applied, applyPolicies, listMatched } from './apply-policies.ts'
import { selectCoveringPodImages, withoutPoliciesLeftToPods } from './existing/controlled.ts'
import type { EngineRun } from './instance.ts'
import type { Pin } from './pins.ts'
import { mustStayAsSent, needsNoSeal } from './unsealed-workloads.ts'

const loadExemptTags = lazy(() => import('./exempt-tags.ts'))

/**
 * Decides which tags get a digest: those that a policy with `mutateDigest` verifies, those that point
 * to a digest which an exception names, and exempt ones that point to a blocked digest. Mutate,
 * validate and every command that foretells them ask here.
 *
 * A policy writes the digests of the tags that the request brings in. One of `keeping` writes none,
 * and is evaluated with the digests of all its tags, as it would be if they had been written.
 */
export async function planPins(
  applied: Applied,
  view: RequestView,
  run: EngineRun,
): Promise<{ pins: Pin[]; keeping: readonly PreparedPolicy[] }> {
  const { request } = view
  const matched = listMatched(applied)
  const keeping = await selectKeepingTags(matched, view, run)
  const isExempt = (prepared: PreparedPolicy, tag: string) =>
    applied.exemptions.get(prepared)?.exemptsTag(tag) === true
  const pins = applied.policies.flatMap((prepared) => {
    const { policy } = prepared
    const isWritten = !keeping.includes(prepared)
    if (isWritten && !policy.mutateDigest) return []
    const staysTag =
      run.call.pin === 'nothing' || (isControllerOwned(request) && !isOnTrial(policy))
    return findTags(prepared, view)
      .filter((place) => !isWritten || isNewAt(prepared, view, place))
      .filter(({ image }) => !isExempt(prepared, image))
      .map(({ image, pointer }): Pin => {
        const needsOrigin = staysTag || applied.policies.some((each) => isExempt(each, image))
        return { image, pointer, policy, isWritten, needsOrigin }
      })
  })
  const hasMore =
    applied.exemptions.size > 0 ||
    matched.length > applied.policies.length ||
    matched.some(({ policy }) => policy.isBlock || hasNamedDigests(policy))
  if (hasMore)
    pins.push(...(await (await loadExemptTags()).pinExemptTags(applied, keeping, view, run)))
  return { pins, keeping }
}

/**
 * Selects the policies that leave the object's tags as they are written: all in audit mode and in
 * a workload that a controller owns, those on trial, and under
 * `pin: pods` those that will pin and verify the same images in the workload's Pods.
 */
async function selectKeepingTags(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  const scope = getPinScopeOf(view.request.object, run.call.pin)
  if (scope === 'nothing' || isControllerOwned(view.request)) return policies
  const isTemplate = scope === 'pods' && !isPod(view.request) && getPodTemplate(view.request)
  const leftToPods = isTemplate ? await selectCoveringPodImages(policies, view, run) : []
  return policies.filter((each) => leftToPods.includes(each) || isOnTrial(each.policy))
}

/**
 * Selects the policies whose results are sealed. If the selection is empty, mutate only removes any
 * seal and outcomes that came with the object. Undefined means that the object must not be changed.
 */
export async function matchForMutate(
  matching: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<Applied | undefined> {
  const selected = await policiesToPin(matching, view, run)
  if (selected.length === 0 && matching.length > 0) return undefined
  const applied = await applyPolicies(selected, view, run)
  if (!(await leavesTagsToPods(applied.policies, view, run))) return applied
  return mustStayAsSent(view.request, run) ? undefined : applyPolicies([], view, run)
}

/** Drops the policies that skip a ReplicaSet without replicas and evaluate its Pods instead. */
export async function policiesToPin(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  return isEmptyReplicaSet(view.request) ? withoutPoliciesLeftToPods(policies, view, run) : policies
}

/** True if the workload needs no seal, and these policies leave all of its tags to its Pods. */
async function leavesTagsToPods(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<boolean> {
  if (!needsNoSeal(view.request, run)) return false
  if (run.call.pin === 'nothing') return true
  const pinning = selectPinning(policies, view)
  return (await selectCoveringPodImages(pinning, view, run)).length === pinning.length
}

/** Selects the policies that may give one of the request's tags a digest, by their text alone. */
export function selectPinning(
  policies: readonly PreparedPolicy[],
  view: RequestView,
): PreparedPolicy[] {
  return policies.filter((each) => mayPin(each.policy) && findTags(each, view).length > 0)
}
