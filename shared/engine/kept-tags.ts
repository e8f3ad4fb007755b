import { isDefaultDeny } from '../policy/default-deny.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { isOnTrial } from '../policy/trial.ts'
import type { FactSet } from '../seal/facts.ts'
import type { IncomingSeal } from '../seal/incoming.ts'
import { type Applied, applyAgain, applyPolicies, type CachedRun } from './apply-policies.ts'
import { evaluateAll } from './evaluation.ts'
import { ofAllWebhooks } from './existing/unchanged.ts'
import { withPinningFailures } from './failures/explain.ts'
import type { Finding } from './finding.ts'
import type { EngineRun } from './instance.ts'
import { checkMirroredTags } from './mirrored-tags.ts'
import { canCarrySeal, sealsExemptTags } from './on-missing.ts'
import { groupByTag, type Pinning, patchView, resolvePins } from './pinning.ts'
import { applyPins, isResolved, type Pin } from './pins.ts'
import { planPins } from './plan-pins.ts'
import { readLeftDigests, readSealedDigests } from './tag-facts.ts'
import { needsNoSeal } from './unsealed-workloads.ts'

/**
 * Adds to mutate's digests those that an earlier webhook resolved and did not write. A policy
 * without `mutateDigest` would have found them in the object.
 */
export function withSealedDigests(
  pins: readonly Pin[],
  { digests }: Pinning,
  facts: FactSet,
): ReadonlyMap<string, string> {
  if (pins.every(isResolved)) return digests
  const resolved = groupByTag(pins)
  return new Map([
    ...[...readSealedDigests(facts)].filter(([tag]) => !resolved.has(tag)),
    ...digests,
  ])
}

/**
 * Evaluates the policies in the validate phase, where mutate has left tags as they were written:
 * on the object with their digests, which come from the seal or else from the registry.
 */
export async function evaluateAsPinned(
  applied: Applied,
  view: RequestView,
  run: CachedRun,
  seal: IncomingSeal,
): Promise<{ findings: Finding[]; view: RequestView }> {
  const { policies, exemptions } = applied
  const { resolver, callCache } = run
  const sealed = readSealedDigests(seal.facts)
  // If a workload needs no seal, some webhooks may not have added their tags to the seal that it
  // has. So that seal is not treated as complete.
  const hasSeal =
    seal.opened !== undefined && canCarrySeal(view.request) && !needsNoSeal(view.request, run)
  const left = readLeftDigests(seal.facts)
  const known = { sealed, left, hasSeal }
  const { pins, open, demanding } = await planKeptTags(applied, view, run, known)
  const wanted = run.call.forCommand?.standsInForMutate ? asWritten(open) : open
  const { digests: found, failures } = await resolvePins(wanted, resolver)
  const digests = await checkMirroredTags(found, {
    applied,
    view,
    pins: wanted,
    resolver,
    callCache,
  })
  const all = new Map([...sealed, ...digests])
  const pinnedView = patchView(view, applyPins(pins, all))
  const forBlocks = pins.filter(({ isForBlock }) => isForBlock)
  const storedView = patchView(view, applyPins(forBlocks, all))
  const others = policies.filter((each) => !demanding.includes(each))
  const again = await applyAgain({ policies: others, exemptions, findings: [] }, pinnedView, run)
  const options = { callCache, resolver, exemptions }
  const evaluated = await evaluateAll(again.policies, pinnedView, {
    ...options,
    exemptions: again.exemptions,
  })
  const findings = [
    ...again.findings,
    ...withPinningFailures(evaluated, failures),
    ...(await evaluateAll(demanding, storedView, options)),
  ]
  return { findings, view: pinnedView }
}

interface KeptTags {
  pins: Pin[]
  /** The pins that still have to be resolved, because no seal has their digests. */
  open: Pin[]
  /**
   * The policies that must be evaluated on the object as it will be stored, with its tags. They
   * require digests and will not evaluate its Pods, so a digest that is resolved but not written
   * does not prove what will run.
   */
  demanding: PreparedPolicy[]
}

/** What the seal says about tags. */
interface SealedTags {
  sealed: ReadonlyMap<string, string>
  hasSeal: boolean
  /** The digests that mutate has only compared with named ones. */
  left: ReadonlyMap<string, string>
}

/** Finds the tags that stay as written, but are evaluated as if they had their digests. */
export async function planKeptTags(
  applied: Applied,
  view: RequestView,
  run: EngineRun,
  { sealed, hasSeal, left }: SealedTags = { sealed: new Map(), hasSeal: false, left: new Map() },
): Promise<KeptTags> {
  const { pins: all, keeping } = await planPins(applied, view, run)
  const isLeft = ({ image, onlyTo }: Pin) => {
    const digest = left.get(image)
    return onlyTo !== undefined && digest !== undefined && !onlyTo.includes(digest)
  }
  // A blocked digest is denied also if mutate has missed it.
  const pins = all.filter((pin) => (!pin.isWritten || pin.isForBlock) && !isLeft(pin))
  const unsealed = pins.filter(({ image }) => !sealed.has(image))
  const elsewhere = hasSeal ? [] : await planPinsOfOtherWebhooks(unsealed, view, run)
  // A digest that was resolved only for a policy on trial must not change what other policies see.
  const isOnlyTrial = getPinScopeOf(view.request.object, run.call.pin) === 'workloads'
  const needsDigests = ({ policy }: PreparedPolicy) =>
    isDefaultDeny(policy) && sealsExemptTags(view, run)
  const demanding = applied.policies.filter(
    (each) =>
      (each.policy.verifyDigest || (isOnlyTrial && !needsDigests(each))) && !keeping.includes(each),
  )
  return { pins, open: [...unsealed, ...elsewhere], demanding }
}

/** Marks the pins as written, as mutate would, so that registry mirrors may resolve them. */
function asWritten(kept: readonly Pin[]): Pin[] {
  return kept.filter(isResolved).map((pin) => ({
    ...pin,
    isWritten: true,
    needsOrigin: pin.needsOrigin && pin.onlyTo !== undefined,
  }))
}

/**
 * Finds the policies of other webhooks that pin what none of this one does. Without a seal, as with
 * `kubectl debug` or while the key service is down, nothing else tells that those tags get digests.
 */
async function planPinsOfOtherWebhooks(
  pins: readonly Pin[],
  view: RequestView,
  run: EngineRun,
): Promise<Pin[]> {
  const resolved = groupByTag(pins)
  const tags = new Set(pins.map(({ image }) => image).filter((image) => !resolved.has(image)))
  if (tags.size === 0) return []
  const all = await ofAllWebhooks(view.request, run)
  // A trial's digest will not be in the Pods, so only another trial may count on it.
  const isForTrials = pins.every(({ policy }) => isOnTrial(policy))
  const pinning = all.filter(
    ({ policy }) => policy.mutateDigest && (isForTrials || !isOnTrial(policy)),
  )
  const applied = await applyPolicies(pinning, view, run)
  const { pins: theirs } = await planPins(applied, view, run)
  return theirs.filter(({ image, onlyTo }) => tags.has(image) && !onlyTo)
}
