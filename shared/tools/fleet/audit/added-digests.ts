import { MARK, readMark } from '../../../admission/digest-mark.ts'
import { isPinned, withoutDigest } from '../../../image/pin.ts'
import { fieldAt, getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { listPinnedTexts } from '../../../seal/added-digests.ts'
import {
  getAnnotation,
  OUTCOMES_ANNOTATION,
  SEAL_ANNOTATION,
  UNSEALED_ANNOTATION,
} from '../../../seal/annotation.ts'
import { readUnverified } from '../../../seal/seal.ts'
import { listImages } from '../../pod-images.ts'
import { type Owned, readOwned } from './owners.ts'

/** What a stored object says about who has written the digests of its images. */
export interface AddedDigests {
  /** Admission has added the digests of these images, so their creator has sent the tags. */
  recorded: string[]
  /** Nothing says whether admission or the creator has written the digests of these. */
  unknown: string[]
}

/** Anybody who may edit the object can write its record, so that must never admit anything. */
export function readAddedDigests(stored: JsonObject): AddedDigests {
  const pinned = listPinnedTexts(stored)
  const read = (key: string) => getAnnotation(stored, key)
  const unsealed = read(UNSEALED_ANNOTATION)?.split(' ')
  const sealed = pinned.length > 0 ? readUnverified(read(SEAL_ANNOTATION) ?? '')?.added : undefined
  const all = [...(sealed ?? []), ...(unsealed ?? []), ...listMappedImages(stored)]
  const recorded = pinned.filter((image) => all.includes(image))
  const { state = MARK.waiting } = readMark(stored) ?? {}
  const isHandled =
    all.length > 0 || read(OUTCOMES_ANNOTATION) !== undefined || state !== MARK.waiting
  // The digest map removes the seal, and an update with a new image replaces it.
  const isComplete =
    (sealed ?? unsealed) && !(Number(fieldAt(stored, 'metadata', 'generation')) > 1)
  const others = pinned.filter((image) => !recorded.includes(image))
  return { recorded, unknown: isHandled && !isComplete ? others : [] }
}

/** The images of a stored Pod whose digests admission has added, or may have. */
export function listMaybeAdded(stored: JsonObject): string[] {
  const { recorded, unknown } = readAddedDigests(stored)
  return [...recorded, ...unknown]
}

/**
 * Selects the images that are a Pod's tags with a digest, and so have that from admission.
 * `added` are those of the `stored` images to which admission has added their digests.
 */
export function selectAdded(
  images: readonly string[],
  stored: readonly string[],
  added: readonly string[],
): string[] {
  const sent = stored.map((image) => (added.includes(image) ? withoutDigest(image) : image))
  const tags = [...sent, ...added.map(withoutDigest)]
  // Another container may have the same tag with a digest that its creator wrote.
  return images.filter(
    (image) => isPinned(image) && tags.includes(withoutDigest(image)) && !sent.includes(image),
  )
}

/** An image without a tag nearly always has its digest from its creator, as in an operator's bundle. */
export function hasTagAndDigest(image: string): boolean {
  return isPinned(image) && /:[^/]*@/.test(image)
}

/** The images of a stored Pod whose digests, according to its mark, came from the digest map. */
export function listMappedImages(pod: JsonObject): string[] {
  const mark = readMark(pod)
  if (mark?.state !== MARK.used) return []
  return [...new Set(listImages(pod))].filter(
    (image) => isPinned(image) && mark.tags.includes(withoutDigest(image)),
  )
}

/** A Pod that got digests from the digest map. */
export interface MappedPod extends Owned {
  name: string
  mappedImages: readonly string[]
  hasFinished?: true
}

/** Returns a finished Pod if it got digests from the map, and otherwise nothing. */
export function readFinishedMapped(pod: JsonObject): MappedPod[] {
  const mappedImages = listMappedImages(pod)
  if (mappedImages.length === 0) return []
  const owned = readOwned(pod, stringAt(pod, 'metadata', 'namespace') || 'default')
  return [{ ...owned, name: getName(pod), mappedImages, hasFinished: true }]
}
