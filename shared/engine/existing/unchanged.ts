import { isControllerOwned } from '../../admission/owner.ts'
import type { AdmissionRequest, JsonPatchOperation } from '../../admission/types.ts'
import { isPod } from '../../admission/workloads.ts'
import { getPodTemplate } from '../../image/extract.ts'
import { pinnedDigest } from '../../image/pin.ts'
import type { ImagePlace } from '../../image/types.ts'
import { isJsonEqual } from '../../json.ts'
import { matchConditions } from '../../policy/match-conditions.ts'
import { mayPin } from '../../policy/may-pin.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { findOldImage, findTags } from '../../policy/tags.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { bringsImages } from '../../policy/update/new-images.ts'
import { withLookups } from '../host-calls/lookups.ts'
import { learnNamespace } from '../host-calls/namespace.ts'
import type { EngineRun } from '../instance.ts'
import type { EngineCall } from '../types.ts'
import { isUnderPinPods, mustStayAsSent } from '../unsealed-workloads.ts'
import { findSupplier, mayTakeBack } from './digest-managers.ts'

/** A tag of an update that gets the old object's digest back. */
export interface KeptDigest extends ImagePlace {
  /** The tag with that digest. */
  stored: string
  /** A policy that pins the tag, whose credentials can ask about it. */
  policy: CompiledPolicy
}

/** A policy that pins a tag, and the request for which it does. */
interface Claim {
  prepared: PreparedPolicy
  view: RequestView
}

/**
 * Finds the old object's digests to write back where an update names only the tag, as re-applying
 * a manifest does. Following a moved tag has to be a deliberate change, such as removing a digest
 * that the same field manager has supplied.
 *
 * This covers the images of every policy that pins in such objects, on update or on creation. A
 * workload must not restart just because a match condition or an exception now excludes it.
 */
export async function keepDigests(view: RequestView, run: EngineRun): Promise<KeptDigest[]> {
  if (view.update === undefined) return []
  const created = createView({ ...view.request, operation: 'CREATE', oldObject: null }, view)
  const found = new Map<string, { kept: KeptDigest; claims: Claim[] }>()
  for (const each of [view, created]) {
    for (const prepared of await ofAllWebhooks(each.request, run)) {
      const { policy } = prepared
      for (const place of mayPin(policy) ? findTags(prepared, each) : []) {
        const stored = findOldImage(view, place)
        if (!stored?.startsWith(`${place.image}@`)) continue
        const isNamed = () =>
          policy.exceptions.some(({ images }) =>
            images?.join().includes(pinnedDigest(stored) ?? stored),
          )
        if (!policy.mutateDigest && !isNamed()) continue
        const entry = found.get(place.pointer) ?? { kept: { ...place, stored, policy }, claims: [] }
        entry.claims.push({ prepared, view: each })
        found.set(place.pointer, entry)
      }
    }
  }
  const all: KeptDigest[] = []
  for (const { kept, claims } of found.values()) {
    const stored = { pointer: kept.pointer, image: kept.stored }
    const isDropped =
      mayUnpin(view.request) &&
      (mustStayAsSent(view.request, run) ||
        mayTakeBack(view.request, stored) ||
        (followsManifest(view.request, run.call) &&
          findSupplier(view.request, stored) !== undefined) ||
        (await isExemptTag(kept.image, claims, run)))
    if (!isDropped) all.push(kept)
  }
  return all
}

/**
 * True if any update that names only a tag removes a digest that somebody has supplied. Otherwise a
 * tool that corrects drift could not undo an edit by hand, and would still report success.
 */
export function followsManifest(request: AdmissionRequest, call: EngineCall): boolean {
  return mayUnpin(request) && isUnderPinPods(request, call)
}

/** Makes the patches that write the digests back. */
export function restoreDigests(kept: readonly KeptDigest[]): JsonPatchOperation[] {
  return kept.map(({ pointer, stored }) => ({ op: 'replace', path: pointer, value: stored }))
}

/** Another image would restart a Pod's container, and the API server refuses it in a Job. */
export function mayUnpin(request: AdmissionRequest): boolean {
  return !isPod(request) && !(request.kind.group === 'batch' && request.kind.kind === 'Job')
}

/**
 * True if an exception names the tag, and every policy that pins it exempts it or does not apply.
 * The old digest is then dropped: the exception stops covering it once the tag has moved.
 */
async function isExemptTag(
  image: string,
  claims: readonly Claim[],
  { call, instance, resolver }: EngineRun,
): Promise<boolean> {
  const exemptions = claims.map(({ prepared, view }) => {
    const exemption = prepared.exceptions?.about(view, instance.options.now(), call.exceptions)
    if (exemption?.status === 'partial' && exemption.exemptsTag(image)) return 'image'
    return exemption?.status === 'skipped' ? 'policy' : undefined
  })
  if (!exemptions.includes('image')) return false
  for (const [index, { prepared, view }] of claims.entries()) {
    if (exemptions[index] !== undefined) continue
    await learnNamespace([prepared], view, resolver, 'match')
    const { status } = await withLookups({ resolver }, (lookups) =>
      matchConditions(prepared, view, lookups(prepared.policy)),
    )
    if (status !== 'unmatched') return false
  }
  return true
}

/** True for an update that gives a workload another Pod template, and so other Pods. */
export function changesTemplate({ request }: RequestView): boolean {
  const [now, before] = [request.object, request.oldObject].map((each) =>
    getPodTemplate(request, each),
  )
  return now !== undefined && before !== undefined && !isJsonEqual(now, before)
}

/**
 * True for an update under `pin: pods` that changes a Pod template which has tags. The new Pods will
 * run what the tags point to now, so the tags count as new images. A rollout onto an unsigned build
 * is then denied before it deletes a healthy Pod.
 */
export async function rollsOutTags(view: RequestView, run: EngineRun): Promise<boolean> {
  const { request } = view
  const isRollout = view.update !== undefined && mayUnpin(request) && changesTemplate(view)
  if (!isRollout || isControllerOwned(request) || !isUnderPinPods(request, run.call)) return false
  return (await ofAllWebhooks(request, run)).some((each) => findTags(each, view).length > 0)
}

/** Returns the view in which every image is new, if the update rolls out tags. */
export async function renewTags(view: RequestView, run: EngineRun): Promise<RequestView> {
  if (!(await rollsOutTags(view, run))) return view
  const { update: _, ...asCreation } = view
  return asCreation
}

/** True for an UPDATE in which no policy of the cluster finds a new image. */
export async function addsNoImage(view: RequestView, run: EngineRun): Promise<boolean> {
  if (view.update === undefined) return false
  return !(await bringsImages(await ofAllWebhooks(view.request, run), view))
}

/**
 * The matching policies of every webhook. All webhooks must agree on whether an update adds an
 * image, or one would restore the annotations that another has just replaced.
 */
export async function ofAllWebhooks(
  request: AdmissionRequest,
  { call, instance: { select } }: EngineRun,
): Promise<PreparedPolicy[]> {
  return [
    ...(await select(request, { ...call, scope: 'ivpol', policies: [], stale: undefined })),
    ...(await select(request, { ...call, scope: 'nivpol', policies: [], stale: undefined })),
  ]
}
