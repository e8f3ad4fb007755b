import { findFieldManager, ROLLOUT_UNDO } from '../../admission/field-manager.ts'
import { toPointer } from '../../admission/pointer.ts'
import type { AdmissionRequest, JsonPatchOperation } from '../../admission/types.ts'
import { findOldText, toNamedPath } from '../../image/change.ts'
import { isPinned } from '../../image/pin.ts'
import type { ImagePlace } from '../../image/types.ts'
import { fieldAt, stringAt } from '../../json/fields.ts'
import { type JsonObject, type JsonValue, mapStrings, parseJson } from '../../json.ts'
import { MAX_IMAGES } from '../../limits/review.ts'
import { getImages } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { DIGEST_MANAGERS_ANNOTATION, getAnnotation, setAnnotation } from '../../seal/annotation.ts'

// The record of who supplied each digest of a workload. `managedFields` cannot tell, because the
// requester owns a field even if Countersign has added the digest. The record needs no seal: a forged
// one can only keep a digest that was admitted, or drop it, and the tag is then verified as a new image.

/** The manager of the digests that Countersign has added. */
const COUNTERSIGN = 'countersign'

/** Returns who supplied the digest of the image in one place, if the record knows that image. */
type DigestManagers = (path: string, image: string) => string | undefined

function readRecord(object: JsonObject | null): DigestManagers {
  let record: JsonValue = null
  try {
    record = parseJson(getAnnotation(object, DIGEST_MANAGERS_ANNOTATION) ?? 'null')
  } catch {
    // Without a readable record, every stored digest is written back.
  }
  return (path, image) =>
    (fieldAt(record, path, 'image') === image && stringAt(record, path, 'manager')) || undefined
}

/** Returns the manager of the stored image in this place of the updated object. */
function findStoredManager(
  { object, oldObject }: AdmissionRequest,
  { image, pointer }: ImagePlace,
): string | undefined {
  return readRecord(oldObject)(toNamedPath(object, pointer), image)
}

/** True if the record says that Countersign has added the digest of this stored image. */
export function isAddedByCountersign(request: AdmissionRequest, stored: ImagePlace): boolean {
  return findStoredManager(request, stored) === COUNTERSIGN
}

/**
 * True if the update's `fieldManager` option names the manager that supplied the stored image's
 * digest. `managedFields` cannot identify the requester here, since the image is unchanged.
 */
export function isSuppliedByRequester(request: AdmissionRequest, stored: ImagePlace): boolean {
  return findSupplier(request, stored) === stringAt(request.options, 'fieldManager')
}

/**
 * True if this update takes back a digest that somebody has supplied. The same field manager does,
 * and so does `kubectl rollout undo`, which undoes a release of any tool.
 */
export function mayTakeBack(request: AdmissionRequest, stored: ImagePlace): boolean {
  const manager = findSupplier(request, stored)
  const requester = manager && findFieldManager(request, stored.pointer)
  return manager !== undefined && (requester === manager || requester === ROLLOUT_UNDO)
}

/** Returns who supplied the stored image's digest, unless that is unknown or was Countersign. */
export function findSupplier(request: AdmissionRequest, stored: ImagePlace): string | undefined {
  const manager = findStoredManager(request, stored)
  return manager === COUNTERSIGN ? undefined : manager
}

/**
 * Returns the patches that update the record. In `view`, the stored digests are already written
 * back, and `pinned` is its object after pinning. An image gets a new entry only if one of
 * `policies` pins it.
 *
 * The digests that Countersign adds are recorded too. Otherwise a second webhook call for the same
 * request would attribute them to the requester.
 */
export function recordDigestManagers(
  view: RequestView,
  pinned: JsonObject,
  policies: readonly PreparedPolicy[],
): JsonPatchOperation[] {
  const { request } = view
  const isCovered = (image: string) =>
    policies.some((each) => {
      const images = each.policy.mutateDigest && getImages(each, view)
      return images && images.status === 'ok' && images.all.includes(image)
    })
  const [sent, stored] = [readRecord(request.object), readRecord(request.oldObject)]
  const findManager = (path: string, { image, pointer }: ImagePlace) => {
    if (sent(path, image) === COUNTERSIGN) return COUNTERSIGN
    const isAdded = findOldText(request.object, pinned, pointer) !== image
    if (!isAdded && findOldText(request.oldObject, pinned, pointer) === image)
      return stored(path, image)
    const requester = findFieldManager(request, pointer)
    if (isAdded) return requester && COUNTERSIGN
    return isCovered(image) ? requester : undefined
  }
  const entries = findDigests(pinned).flatMap((place) => {
    const path = toNamedPath(pinned, place.pointer)
    const manager = findManager(path, place)
    return manager === undefined ? [] : [[path, { image: place.image, manager }] as const]
  })
  const text = entries.length === 0 ? undefined : JSON.stringify(Object.fromEntries(entries))
  return setAnnotation(pinned, DIGEST_MANAGERS_ANNOTATION, text)
}

/**
 * Finds every text that ends in a digest, since an extractor can take an image from any field. An
 * object with more of them than it may have images gets no record.
 */
function findDigests({ metadata, status, ...content }: JsonObject): ImagePlace[] {
  const places: ImagePlace[] = []
  mapStrings(content, (image, path) => {
    if (isPinned(image)) places.push({ image, pointer: toPointer(path) })
    return image
  })
  return places.length > MAX_IMAGES ? [] : places
}
