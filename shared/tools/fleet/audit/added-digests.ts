import { MARK, readMark } from '../../../admission/digest-mark.ts'
import { isPinned, withoutDigest } from '../../../image/pin.ts'
import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '../../../seal/annotation.ts'
import { listImages } from '../../pod-images.ts'
import { type Owned, readOwned } from './owners.ts'

/**
 * True if mutate or the digest map has handled this stored Pod, so that its creator may have sent
 * bare tags. The map removes the outcomes annotation when it writes digests.
 */
export function mayHaveAddedDigests(pod: JsonObject): boolean {
  const { state = MARK.waiting } = readMark(pod) ?? {}
  return getAnnotation(pod, OUTCOMES_ANNOTATION) !== undefined || state !== MARK.waiting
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
