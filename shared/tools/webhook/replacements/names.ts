import { objectsAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../json.ts'
import { MAX_REFERENCE_CHARS } from '../../../limits/review.ts'

export { VERIFIED_BINDING, VERIFIED_GROUP, VERIFIED_ROLE } from '../../apiserver/verified-list.ts'

/** The service account that conditions ask about. It need not exist, and nobody logs in as it. */
export const VERIFIED_ACCOUNT = {
  namespace: 'countersign-system',
  name: 'verified-images',
} as const

/** The verb that mutating webhooks ask for, because their objects have no timestamp yet. */
export const PINNED_VERB = 'pinned'
/** A name that is never listed. If it is allowed, the grant is a wildcard, and no Pod is skipped. */
export const UNLISTED_NAME = 'unlisted'

/** How much of a timestamp is the verb that validating webhooks ask for: `2026-12-28T09`. */
export const HOUR_CHARS = 13

/** The verb for Pods that are created in the same hour as this time, in epoch milliseconds. */
export function toHourVerb(time: number): string {
  return new Date(time).toISOString().slice(0, HOUR_CHARS)
}

/**
 * Containers, init containers and volumes of a listed Pod, together. It keeps the condition within
 * CEL's cost limit, past which the API server would skip a webhook that fails open.
 */
export const MAX_LISTED_ITEMS = 200

/**
 * The name of a Pod's entry, as the condition computes it: the namespace, and the images of its
 * containers, init containers and volumes. Undefined for a Pod that cannot be listed, because it is
 * too large, or an image is empty or has a separator, so that another Pod could get the same name.
 */
export function toEntryName(namespace: string, spec: JsonObject): string | undefined {
  const containers = objectsAt(spec, 'containers')
  const initContainers = objectsAt(spec, 'initContainers')
  const volumes = objectsAt(spec, 'volumes')
  if (containers.length + initContainers.length + volumes.length > MAX_LISTED_ITEMS)
    return undefined
  const lists = [
    containers.map((each) => stringAt(each, 'image')),
    initContainers.map((each) => stringAt(each, 'image')),
    volumes
      .filter(({ image }) => image !== undefined && isJsonObject(image))
      .map((each) => stringAt(each, 'image', 'reference')),
  ]
  const isPlain = (text: string) => /^[^\s,]+$/.test(text) && text.length <= MAX_REFERENCE_CHARS
  if (![namespace, ...lists.flat()].every(isPlain)) return undefined
  return [namespace, ...lists.map((images) => `${images.length}=${images.join(',')}`)].join(' ')
}
