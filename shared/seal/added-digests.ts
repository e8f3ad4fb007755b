import { MARK, readMark } from '../admission/digest-mark.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { isPinned, withoutDigest } from '../image/pin.ts'
import { type JsonObject, mapStrings } from '../json.ts'
import { getAnnotation, SEAL_ANNOTATION, UNSEALED_ANNOTATION } from './annotation.ts'
import type { IncomingSeal } from './incoming.ts'
import { readUnverified } from './seal.ts'

/** True if the request has another value in this annotation than the old object has. */
export function isOfRequest({ object, oldObject }: AdmissionRequest, key: string): boolean {
  const value = getAnnotation(object, key)
  return value !== undefined && value !== getAnnotation(oldObject, key)
}

/** The images to which mutate has added their digests in this request, according to its seal. */
export function listSealedAdded(request: AdmissionRequest, seal: IncomingSeal): readonly string[] {
  return isOfRequest(request, SEAL_ANNOTATION) ? (seal.opened?.added ?? []) : []
}

/**
 * The images to which mutate or the digest map may have added their digests without a seal that
 * opens. Anybody can write what is read here, so it must never admit more.
 */
export function listUnsealedAdded(request: AdmissionRequest, { use }: IncomingSeal): string[] {
  const { object, operation } = request
  const read = (key: string) => (isOfRequest(request, key) && getAnnotation(object, key)) || ''
  const mark = operation === 'CREATE' ? readMark(object) : undefined
  const tags = mark?.state === MARK.used ? mark.tags : []
  const images = [
    ...(read(UNSEALED_ANNOTATION).match(/\S+/g) ?? []),
    ...((use.status !== 'open' && readUnverified(read(SEAL_ANNOTATION))?.added) || []),
  ]
  if (images.length + tags.length === 0) return []
  return listPinnedTexts(object).filter(
    (text) => images.includes(text) || tags.includes(withoutDigest(text)),
  )
}

/** Lists what ends in a digest, in any field, since an extractor can take an image from any. */
export function listPinnedTexts(object: JsonObject | null): string[] {
  const found = new Set<string>()
  mapStrings(object ?? {}, (text) => {
    if (isPinned(text)) found.add(text)
    return text
  })
  return [...found]
}

/** Lists the pinned images that `after` has and `before` lacks. */
export function listAddedImages(before: JsonObject | null, after: JsonObject | null): string[] {
  const known = listPinnedTexts(before)
  return listPinnedTexts(after).filter((image) => !known.includes(image))
}
