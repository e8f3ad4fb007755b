import { getOwn, isJsonObject, type JsonObject } from '../json.ts'
import type { AdmissionRequest } from './types.ts'

/**
 * True for an object, other than a Pod, that a controller owns. Such an object must not be patched:
 * its controller would revert the change, or not recognise the object and create another, for ever.
 * Controllers do neither with Pods.
 */
export function isControllerOwned({ object, resource }: AdmissionRequest): boolean {
  return isControlled(object) && !(resource.group === '' && resource.resource === 'pods')
}

/**
 * True for a ReplicaSet without replicas. A restore brings back a Deployment's old ones without
 * their owner, often with images that have left the registry.
 */
export function isEmptyReplicaSet({ object, kind }: AdmissionRequest): boolean {
  if (kind.group !== 'apps' || kind.kind !== 'ReplicaSet' || object === null) return false
  const spec = getOwn(object, 'spec')
  return isJsonObject(spec) && getOwn(spec, 'replicas') === 0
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
