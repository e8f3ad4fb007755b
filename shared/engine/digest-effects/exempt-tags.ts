import { pinPatches } from '../../image/pin.ts'
import { withDigest } from '../../image/reference.ts'
import { isDefaultDeny } from '../../policy/default-deny.ts'
import { mayMatchImage } from '../../policy/images.ts'
import type { RequestView } from '../../policy/request-view.ts'
import type { CachedRun } from '../apply-policies.ts'
import { listNeededImages } from '../exempt-signers.ts'
import { type Pin, patchView } from '../pinning.ts'
import { findDigestEffects, selectDenying } from './find.ts'

/** The tags that mutate is about to pin. */
export interface PlannedPins {
  /** The request as its sender wrote it. */
  written: RequestView
  /** That request with the digests that its old object had. The pins apply to it. */
  view: RequestView
  pins: readonly Pin[]
  digests: ReadonlyMap<string, string>
}

/**
 * Leaves as written each tag whose digest would end an exception, unless a denying policy needs that
 * digest. Returns the pins, of which those tags' are no longer written.
 */
export async function keepExemptTags(planned: PlannedPins, run: CachedRun): Promise<Pin[]> {
  const { written, view, pins, digests } = planned
  const listEnded = async (tags: readonly string[]) => {
    const chosen = pins.filter(({ image, isWritten }) => isWritten && tags.includes(image))
    const pinned = patchView(view, pinPatches(chosen, digests))
    const effects = await findDigestEffects({ written, pinned }, run)
    return effects.flatMap(({ prepared, ended }) =>
      ended.map((name) => `${prepared.policy.hash} ${name}`),
    )
  }
  const all = [...digests.keys()]
  if ((await listEnded(all)).length === 0) return [...pins]
  const tags = await listNeededTags(planned, run)
  const endedAnyway = await listEnded(tags)
  // One tag after the other, because a condition may hold until the last of several is pinned.
  for (const tag of all.filter((each) => !tags.includes(each)))
    if ((await listEnded([...tags, tag])).every((each) => endedAnyway.includes(each)))
      tags.push(tag)
  return pins.map((pin) => (tags.includes(pin.image) ? pin : { ...pin, isWritten: false }))
}

/** The tags whose digest a denying policy needs, because it checks them and does not exempt them. */
async function listNeededTags({ view, digests }: PlannedPins, run: CachedRun): Promise<string[]> {
  const denying = await selectDenying(view, run)
  const wanting = denying.filter(
    ({ policy }) => policy.mutateDigest || policy.verifyDigest || isDefaultDeny(policy),
  )
  const checked = await listNeededImages(wanting, view, run)
  // A block matches an image of any repository, but only by its digest.
  const isFoundByDigest = (tag: string, digest: string) =>
    denying.some(
      (each) =>
        mayMatchImage(each, view, withDigest(tag, digest)) && !mayMatchImage(each, view, tag),
    )
  return [...digests]
    .filter(([tag, digest]) => checked.includes(tag) || isFoundByDigest(tag, digest))
    .map(([tag]) => tag)
}
