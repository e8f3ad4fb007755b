import { getOwn, isJsonObject, type JsonObject } from '../json.ts'
import type { AdmissionRequest } from './types.ts'

/**
 * True for what a controller keeps as it made it: it would write a change back, or take the object for somebody else's and make another, for
 * ever. With a Pod it does neither.
 */
export function isKept({ object, resource }: AdmissionRequest): boolean {
  return isControlled(object) && !(resource.group === '' && resource.resource === 'pods')
}

/** True where one of the owners is marked as the controller, whatever kind it is of. */
function isControlled(object: JsonObject | null): boolean {
  const metadata = object === null ? undefined : getOwn(object, 'metadata')
  const owners = isJsonObject(metadata) ? getOwn(metadata, 'ownerReferences') : undefined
  return (
    Array.isArray(owners) &&
    owners.some((owner) => isJsonObject(owner) && getOwn(owner, 'controller') === true)
  )
}
