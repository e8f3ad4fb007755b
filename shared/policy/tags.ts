import { toPointer } from '../admission/pointer.ts'
import { findOldText } from '../image/change.ts'
import { isPinned } from '../image/pin.ts'
import type { ImagePlace } from '../image/types.ts'
import { mapStrings } from '../json.ts'
import { MAX_IMAGES } from '../limits/review.ts'
import { getImages } from './images.ts'
import type { PreparedPolicy } from './prepare.ts'
import { createView, type RequestView, remember } from './request-view.ts'
import { isNewImage } from './update/new-images.ts'

/**
 * Finds the policy's images that have no digest, with their places in the object. An image that an
 * extractor builds from several fields has no place, and is left out.
 */
export function findTags(prepared: PreparedPolicy, view: RequestView): ImagePlace[] {
  const images = getImages(prepared, view)
  if (images.status === 'error' || view.extraction.status === 'error') return []
  const tags = new Set(images.all.filter((image) => !isPinned(image)))
  if (tags.size === 0) return []
  const containers = view.extraction.found.images.filter(({ image }) => tags.has(image))
  if (!prepared.extractors.some(({ name }) => images.map[name]?.length)) return containers
  // Locating runs the extractors again, and an update asks more than once.
  const locate = () => locateExtracted(prepared, view, images.map)
  return [...containers, ...remember(prepared, view, 'tags', locate)]
}

/** True if the request writes this image into this place. Pinning any other restarts containers. */
export function isNewAt(prepared: PreparedPolicy, view: RequestView, place: ImagePlace): boolean {
  return isNewImage(prepared, view, place.image) && findOldImage(view, place) !== place.image
}

/** The image that the old object of an UPDATE has in this place. */
export function findOldImage(
  { request, update }: RequestView,
  { pointer }: ImagePlace,
): string | undefined {
  return update && findOldText(request.oldObject, request.object, pointer)
}

/**
 * Finds the fields that the extractors take their tags from, whatever the form of the expressions.
 * Each field with the text of such a tag gets a digest of its own, and the extractors run again:
 * the digests that they return identify the fields. If one now returns other images, it does more
 * with those fields than pass them on, and none of its places is certain.
 */
function locateExtracted(
  prepared: PreparedPolicy,
  view: RequestView,
  lists: Readonly<Record<string, readonly string[]>>,
): ImagePlace[] {
  const { request } = view
  const extracted = prepared.extractors.flatMap(({ name }) => lists[name] ?? [])
  const tags = new Set(extracted.filter((image) => !isPinned(image)))
  if (tags.size === 0 || request.object === null) return []
  const candidates = new Map<string, ImagePlace>()
  const object = mapStrings(request.object, (image, path) => {
    if (!tags.has(image) || candidates.size === MAX_IMAGES) return image
    if (path.some((step) => LABELS.has(step))) return image
    const marked = `${image}@sha256:${String(candidates.size).padStart(64, '0')}`
    candidates.set(marked, { image, pointer: toPointer(path) })
    return marked
  })
  if (candidates.size === 0) return []
  const again = getImages(prepared, createView({ ...request, object }, view))
  if (again.status === 'error') return []
  const found = prepared.extractors.flatMap(({ name }) => {
    const [before, after] = [new Set(lists[name]), again.map[name] ?? []]
    const unmarked = new Set(after.map((text) => candidates.get(text)?.image ?? text))
    return unmarked.size === before.size && [...before].every((image) => unmarked.has(image))
      ? after
      : []
  })
  return [...new Set(found)].flatMap((text) => candidates.get(text) ?? [])
}

/** The API server refuses a digest in the value of a label. */
const LABELS: ReadonlySet<string | number> = new Set(['labels', 'matchLabels'])
