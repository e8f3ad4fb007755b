import { isControllerOwned, isEmptyReplicaSet } from '../admission/owner.ts'
import { applyPatch } from '../admission/patch.ts'
import type { AdmissionRequest, JsonPatchOperation } from '../admission/types.ts'
import { isPod } from '../admission/workloads.ts'
import { type AdmissionError, toAdmissionError } from '../errors.ts'
import { getPodTemplate } from '../image/extract.ts'
import { pinPatches } from '../image/pin.ts'
import type { ImagePlace } from '../image/types.ts'
import { getPinScopeOf } from '../policy/pin-scope.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { findTags, isNewAt } from '../policy/tags.ts'
import { isOnTrial } from '../policy/trial.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import type { ResolvePurpose } from '../registry/types.ts'
import type { Applied } from './apply-policies.ts'
import { listExemptTagsToSeal, selectExemptSigners } from './exempt-signers.ts'
import { selectCoveringPodImages, withoutPoliciesLeftToPods } from './existing/controlled.ts'
import type { Resolver } from './host-calls/resolver.ts'
import type { EngineRun } from './instance.ts'
import { describeUnpinned } from './messages/outage.ts'
import { keepsTagsOnTrial } from './trial-tags.ts'
import type { EngineCall } from './types.ts'
import { needsNoSeal } from './unsealed-workloads.ts'

/** A tag that a policy verifies with its digest. */
export interface Pin extends ImagePlace {
  policy: CompiledPolicy
  /** False if the object keeps the tag, and is only evaluated as if it had the digest. */
  isWritten: boolean
  /** True if a node may pull by the tag. False if the tag is kept only because of a trial. */
  staysTag: boolean
  /** True if an exception covers the tag. */
  isExempt: boolean
  /** True if an exception covers the digest only while the origin's tag points to it. */
  isExemptByTag: boolean
}

/** Stands for a digest that no exception names. */
const ANY_DIGEST = `sha256:${'0'.repeat(64)}`

/** The digests of tags, and the tags that could not be resolved. */
export interface Pinning {
  digests: ReadonlyMap<string, string>
  failures: readonly PinningFailure[]
}

/** A policy's images that could not be pinned. */
export interface PinningFailure {
  policy: CompiledPolicy
  /** The outage prefix and Kyverno's `mutateDigest` message, listing each image and its error. */
  message: string
  images: readonly Failure[]
}

/** Drops the policies that skip a ReplicaSet without replicas and evaluate its Pods instead. */
export async function policiesToPin(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  return isEmptyReplicaSet(view.request) ? withoutPoliciesLeftToPods(policies, view, run) : policies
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
  const isTemplate = scope === 'pods' && getPodTemplate(view.request) !== undefined
  const leftToPods = isTemplate ? await selectCoveringPodImages(policies, view, run) : []
  return policies.filter(
    (each) => leftToPods.includes(each) || keepsTagsOnTrial(each.policy, view, run.call),
  )
}

/** True if the workload needs no seal, and these policies leave all of its tags to its Pods. */
export async function leavesTagsToPods(
  policies: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<boolean> {
  if (!needsNoSeal(view.request, run)) return false
  if (run.call.pin === 'nothing') return true
  const pinning = policies.filter(
    (each) => each.policy.mutateDigest && findTags(each, view).length > 0,
  )
  return (await selectCoveringPodImages(pinning, view, run)).length === pinning.length
}

/**
 * Decides which tags of the request get pinned, or are evaluated as if they were.
 *
 * @param left policies that keep their tags, even if they would normally pin them
 */
export async function planPins(
  applied: Applied,
  view: RequestView,
  run: EngineRun,
  left: readonly PreparedPolicy[] = [],
): Promise<{ pins: Pin[]; keeping: readonly PreparedPolicy[] }> {
  const { pinning, forTrial } = await selectExemptSigners(applied, view, run)
  const policies = [...applied.policies, ...pinning, ...forTrial]
  const keeping = [...(await selectKeepingTags(policies, view, run)), ...forTrial, ...left]
  const pins = listPins({ ...applied, policies }, view, keeping, run.call)
  for (const tag of await listExemptTagsToSeal(applied, view, run))
    pins.push({ ...tag, isWritten: false, staysTag: true, isExempt: true, isExemptByTag: false })
  return { pins, keeping }
}

/**
 * Lists the tags to pin. A policy with `mutateDigest` writes the digests of the tags that the
 * request brings in. One of `keeping` writes none, and is evaluated with the digests of all its tags,
 * as it would be if they had been written.
 *
 * An exempt tag is pinned in Pods only. Its exception covers a digest only while the tag points to
 * it, so a template with that digest would make no more Pods once the tag is pushed again.
 */
export function listPins(
  { policies, exemptions }: Pick<Applied, 'policies' | 'exemptions'>,
  view: RequestView,
  keeping: readonly PreparedPolicy[],
  call: EngineCall,
): Pin[] {
  return policies.flatMap((prepared) => {
    const { policy } = prepared
    const isWritten = !keeping.includes(prepared)
    if (isWritten && !policy.mutateDigest) return []
    const staysTag =
      call.pin === 'nothing' || (isControllerOwned(view.request) && !isOnTrial(policy))
    const exempts = (image: string) => exemptions.get(prepared)?.exemptsTag(image) === true
    return findTags(prepared, view)
      .filter((place) => !isWritten || isNewAt(prepared, view, place))
      .filter(({ image }) => isPod(view.request) || !exempts(image))
      .map(({ image, pointer }) => {
        const isExempt = exempts(image)
        const isExemptByTag = isExempt && !exempts(`${image}@${ANY_DIGEST}`)
        return { image, pointer, policy, isWritten, staysTag, isExempt, isExemptByTag }
      })
  })
}

/** Groups the policies with `mutateDigest` by the tags that they pin, in the order of the pins. */
export function groupByTag(pins: readonly Pin[]): Map<string, CompiledPolicy[]> {
  const groups = new Map<string, CompiledPolicy[]>()
  for (const { image, policy } of pins) {
    const others = groups.get(image) ?? []
    if (policy.mutateDigest && !others.includes(policy)) groups.set(image, [...others, policy])
  }
  return groups
}

/** Resolves each tag that a policy with `mutateDigest` pins to its current digest. */
export async function resolvePins(
  pins: readonly Pin[],
  resolver: Resolver,
): Promise<Pinning & { errors: Failure[] }> {
  const requested = groupByTag(pins)
  const digests = new Map<string, string>()
  const failures = new Map<string, Failure>()
  await Promise.all(
    [...requested].map(async ([image, by]) => {
      try {
        digests.set(image, await findDigest(image, by, getPurpose(image, pins), resolver))
      } catch (thrown) {
        failures.set(image, { image, error: toAdmissionError(thrown, 'resolving') })
      }
    }),
  )
  return { digests, failures: byPolicy(requested, failures), errors: [...failures.values()] }
}

/** Why an image has no digest. */
interface Failure {
  image: string
  error: AdmissionError
}

/** In the order of the policies, and of the images in the object. */
function byPolicy(
  requested: ReadonlyMap<string, readonly CompiledPolicy[]>,
  failures: ReadonlyMap<string, Failure>,
): PinningFailure[] {
  const all = new Map<CompiledPolicy, Failure[]>()
  for (const [image, policies] of requested) {
    const failure = failures.get(image)
    if (failure === undefined) continue
    for (const policy of policies) all.set(policy, [...(all.get(policy) ?? []), failure])
  }
  return [...all].map(([policy, each]) => ({
    policy,
    message: describeUnpinned(each),
    images: each,
  }))
}

/**
 * Decides whether a registry mirror may resolve the image's tag. It may not if the tag stays in the
 * object, since the node resolves the tag again and may get another digest than the mirror has. Nor
 * may it if an exception covers the tag, which is later compared with the origin's digest.
 */
function getPurpose(image: string, pins: readonly Pin[]): ResolvePurpose {
  const needsOrigin = (pin: Pin) => pin.image === image && (pin.staysTag || pin.isExemptByTag)
  return pins.some(needsOrigin) ? 'pin' : 'write'
}

/**
 * Resolves with each policy's logins until one succeeds; every policy then verifies that digest
 * with its own. Throws the first error.
 */
export async function findDigest(
  image: string,
  policies: readonly CompiledPolicy[],
  purpose: ResolvePurpose,
  resolver: Resolver,
): Promise<string> {
  const logins = new Map(policies.map((policy) => [JSON.stringify(policy.credentials), policy]))
  const errors: unknown[] = []
  for (const policy of logins.values()) {
    try {
      return (await resolver.resolve(image, policy, purpose)).descriptor.digest
    } catch (thrown) {
      errors.push(thrown)
    }
  }
  throw errors[0]
}

/** Makes the patches that write digests into the object. */
export function writePins(
  pins: readonly Pin[],
  digests: ReadonlyMap<string, string>,
): JsonPatchOperation[] {
  return pinPatches(
    pins.filter(({ isWritten }) => isWritten),
    digests,
  )
}

/** The request with a patched object; the same request if there is no patch. */
export function withPatches(
  request: AdmissionRequest,
  patches: readonly JsonPatchOperation[],
): AdmissionRequest {
  if (request.object === null || patches.length === 0) return request
  return { ...request, object: applyPatch(request.object, patches) }
}

/** The view of the patched request. Without a patch it is the same one, whose images are known already. */
export function patchView(view: RequestView, patches: readonly JsonPatchOperation[]): RequestView {
  return patches.length === 0 ? view : createView(withPatches(view.request, patches), view)
}
