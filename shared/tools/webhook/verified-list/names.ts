import { objectsAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject } from '../../../json.ts'
import { MAX_REFERENCE_CHARS } from '../../../limits/review.ts'

import { VERIFIED_BINDING, VERIFIED_GROUP, VERIFIED_ROLE } from '../../apiserver/verified-list.ts'

export { VERIFIED_BINDING, VERIFIED_GROUP, VERIFIED_ROLE }

/**
 * The service account whose rights the match conditions check to look up the verified list. It need
 * not exist, and nobody logs in as it.
 */
export const VERIFIED_ACCOUNT = {
  namespace: 'countersign-system',
  name: 'verified-images',
} as const

/** How RBAC's reason begins when the list's own binding has allowed a check. */
export const GRANT_REASON = `RBAC: allowed by ClusterRoleBinding "${VERIFIED_BINDING}" of ClusterRole "${VERIFIED_ROLE}" `

/**
 * The only entry of a list for ValidatingPolicies. While it is there, the functions still run those
 * policies, so the API server may rely on their copy in the match condition.
 */
export const CURRENT_NAME = 'current'

/** The verb for a request without a timestamp: an update, or a creation in a mutating webhook. */
export const PINNED_VERB = 'pinned'
/** No webhook asks for this verb. It marks the entries that rest on an exception. */
export const EXEMPT_VERB = 'exempt'
/** A name that no entry has. If RBAC allows even this name, the grant is a wildcard. */
export const UNLISTED_NAME = 'unlisted'

/**
 * The length of a timestamp up to its hour, such as `2026-12-28T09`. Validating webhooks use that
 * prefix as the RBAC verb.
 */
export const HOUR_CHARS = 13

/** The verb for Pods that are created in the same hour as this time, in epoch milliseconds. */
export function toHourVerb(time: number): string {
  return new Date(time).toISOString().slice(0, HOUR_CHARS)
}

/**
 * The most containers, init containers and volumes that a listed Pod may have in total. This keeps
 * the condition within CEL's cost limit, past which the API server would skip a webhook that fails
 * open.
 */
export const MAX_LISTED_ITEMS = 200

/**
 * The images of a Pod's containers, init containers and volumes. Undefined for a Pod that cannot be
 * listed, because it is too large, or an image is empty or has a separator, so that another Pod
 * could get the same name.
 */
export function listEntryImages(namespace: string, spec: JsonObject): string[][] | undefined {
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
  return [namespace, ...lists.flat()].every(isPlain) ? lists : undefined
}

export function formatEntryName(namespace: string, lists: readonly (readonly string[])[]): string {
  return [namespace, ...lists.map((images) => `${images.length}=${images.join(',')}`)].join(' ')
}

/** The name of an entry that has all of a Pod's images. Undefined if the Pod cannot be listed. */
export function toEntryName(namespace: string, spec: JsonObject): string | undefined {
  const lists = listEntryImages(namespace, spec)
  return lists && formatEntryName(namespace, lists)
}
