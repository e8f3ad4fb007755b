import { AdmissionError } from '../../errors.ts'
import { pinnedDigest, withoutDigest } from '../../image/pin.ts'
import { isReference, parseReference } from '../../image/reference.ts'
import type { ImagePlace } from '../../image/types.ts'
import { matchesImage } from '../../policy/images.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { findOldImage } from '../../policy/tags.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { cancelled, withTimeout } from '../../timeout.ts'
import type { EngineRun } from '../instance.ts'
import {
  findSupplier,
  isAddedByCountersign,
  isSuppliedByRequester,
  mayTakeBack,
} from './digest-managers.ts'
import { changesTemplate, followsManifest, type KeptDigest } from './unchanged.ts'

/**
 * How long an update waits to learn whether its tags have moved, milliseconds: enough for a login
 * and two calls. The answer only makes a warning, so it never gets over a quarter of the deadline.
 */
const TAG_CHECK_TIMEOUT_MS = 1000

/** A digest that an update takes over from the old object, behind a tag that may point elsewhere. */
interface OldDigest {
  tag: string
  /** The tag with that digest. */
  stored: string
  /** A policy that pins the tag, whose credentials can ask about it. */
  policy: CompiledPolicy
  /** The image that the digest was stored with, if the update has changed only the tag. */
  previous?: string | undefined
}

/**
 * Warns where an update keeps an old digest that its tag no longer points to. The digest may have
 * been written back (`kept`), carried along by a rollout, or left behind an edited tag. In `view`,
 * the kept digests are already written back. There is no warning if the registry does not answer in
 * time.
 */
export async function warnOfOldDigests(
  view: RequestView,
  kept: readonly KeptDigest[],
  run: EngineRun,
): Promise<string[]> {
  if (view.update === undefined) return []
  const restored = kept.map(({ image, stored, policy }) => ({ tag: image, stored, policy }))
  const all: OldDigest[] = [...restored, ...(await findUnchangedDigests(view, run))]
  if (all.length === 0) return []
  const distinct = new Map(all.map((each) => [each.stored, each]))
  const warnings = new Map<string, string>()
  // A digest that is set by hand would last only until the manifest is applied again.
  const where = followsManifest(view.request, run.call) ? " in the workload's manifest" : ''
  const check = async (old: OldDigest, signal: AbortSignal) => {
    const lookUp = (reference: string) =>
      run.resolver.resolveOnce(reference, old.policy, signal).catch(ignoreNotFound)
    const current = await lookUp(old.tag)
    if (current === pinnedDigest(old.stored)) return
    const moved = describeMoved(old, current, changesTemplate(view))
    if (moved !== undefined) warnings.set(old.stored, moved + (current ? where : ''))
    if ((await lookUp(old.stored)) === undefined)
      warnings.set(old.stored, describeDeleted(old, current) + where)
  }
  const { signal, timeMs = Number.POSITIVE_INFINITY } = run.call
  const what = 'checking tags'
  const checkAll = (signal: AbortSignal) =>
    Promise.allSettled([...distinct.values()].map((each) => check(each, signal)))
  const timeoutMs = Math.min(TAG_CHECK_TIMEOUT_MS, timeMs / 4)
  const giveUp = () => cancelled({ what })
  await withTimeout(signal, timeoutMs, what, checkAll, giveUp).catch(() => undefined)
  return [...distinct.keys()].flatMap((stored) => warnings.get(stored) ?? [])
}

/**
 * Warns of each digest that an update removes although another field manager has supplied it. In
 * `view`, the kept digests are already written back.
 */
export function warnOfDroppedDigests(view: RequestView, { call }: EngineRun): string[] {
  const { extraction, request } = view
  if (extraction.status !== 'ok' || !followsManifest(request, call)) return []
  return extraction.found.images.flatMap((place) => {
    const image = findOldImage(view, place)
    if (!image?.startsWith(`${place.image}@`)) return []
    const stored = { pointer: place.pointer, image }
    const supplier = findSupplier(request, stored)
    return supplier === undefined || mayTakeBack(request, stored)
      ? []
      : `this update names only the tag, so it removes the digest that ${supplier} has set; to keep it, write ${image} into the workload's manifest`
  })
}

/** Finds the images that the request sends with their old digest, perhaps unintentionally. */
async function findUnchangedDigests(view: RequestView, run: EngineRun): Promise<OldDigest[]> {
  const { extraction, request } = view
  const isRollout = changesTemplate(view)
  const found = (extraction.status === 'ok' ? extraction.found.images : []).flatMap((place) => {
    const { image } = place
    const digest = pinnedDigest(image)
    const old = digest && findOldImage(view, place)
    if (!old || pinnedDigest(old) !== digest || !namesTag(place, view)) return []
    const unchanged = { tag: withoutDigest(image), stored: image }
    if (old !== image) return [{ ...unchanged, previous: withoutDigest(old) }]
    return isRollout && !isSuppliedByRequester(request, place) ? [unchanged] : []
  })
  if (found.length === 0) return []
  const policies = await run.instance.select(request, run.call)
  return found.flatMap((each) => {
    const pinning = policies.find((prepared) => {
      const match = matchesImage(prepared, view, each.stored)
      return prepared.policy.mutateDigest && match.status === 'ok' && match.matched
    })
    return pinning === undefined ? [] : { ...each, policy: pinning.policy }
  })
}

/**
 * True if the image has a tag, or if Countersign added its digest to an implicit `latest`. An
 * author who writes a digest without a tag does not mean `latest`.
 */
function namesTag(place: ImagePlace, { request }: RequestView): boolean {
  if (!isReference(place.image)) return false
  return parseReference(place.image).tag !== undefined || isAddedByCountersign(request, place)
}

/** Returns undefined for a tag that was deleted after it was pinned, which harms nobody. */
function describeMoved(
  { tag, previous }: OldDigest,
  current: string | undefined,
  isRollout: boolean,
): string | undefined {
  if (previous !== undefined) {
    const fault = `the image was changed to ${tag} but still has the digest of ${previous}, so its Pods run the old image`
    return `${fault}; ${current ? advise(tag, current) : 'the registry has no such tag'}`
  }
  if (current === undefined) return undefined
  const effect = isRollout ? ', so this rollout does not run what the tag points to' : ''
  const split =
    'If a new Job, workload or container of the same release names that tag, the release runs two builds of it'
  return `tag ${tag} has moved, but the old digest is kept${effect}. ${split}; ${advise(tag, current)}`
}

function describeDeleted({ tag }: OldDigest, current: string | undefined): string {
  return `the digest kept for ${tag} is no longer in the registry, so new Pods cannot start; ${advise(tag, current)}`
}

function advise(tag: string, current: string | undefined): string {
  return current ? `to update, set the image to ${tag}@${current}` : 'set another image'
}

function ignoreNotFound(thrown: unknown): undefined {
  if (thrown instanceof AdmissionError && thrown.code === 'REGISTRY_NOT_FOUND') return undefined
  throw thrown
}
