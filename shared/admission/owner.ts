import { fieldAt, objectsAt, stringAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'
import type { AdmissionRequest } from './types.ts'

/** An object, as an owner reference names it. An object in a file may have no uid. */
export interface Owner {
  apiVersion: string
  kind: string
  name: string
  uid?: string | undefined
}

/** The owner that is marked as the object's controller, whatever kind it is of. */
export function findController(object: JsonObject | null): Owner | undefined {
  const references = objectsAt(object, 'metadata', 'ownerReferences')
  const found = references.find((each) => fieldAt(each, 'controller') === true)
  return found && toOwner(found)
}

export function toOwner(reference: JsonObject): Owner {
  return {
    apiVersion: stringAt(reference, 'apiVersion'),
    kind: stringAt(reference, 'kind'),
    name: stringAt(reference, 'name'),
    uid: stringAt(reference, 'uid') || undefined,
  }
}

/** The API groups of the controllers that come with Kubernetes. */
const BUILT_IN_GROUP = /^((apps|batch)\/)?[^/]*$/

/** True if the object's controller is a custom resource, such as an operator's database cluster. */
export function hasCustomController(object: JsonObject | null): boolean {
  return !BUILT_IN_GROUP.test(findController(object)?.apiVersion ?? '')
}

/**
 * True for an object, other than a Pod, that a controller owns. Such an object must not be pinned:
 * its controller would revert the change, or not recognise the object and create another, for ever.
 * The built-in controllers do neither with Pods.
 */
export function isControllerOwned({ object, resource }: AdmissionRequest): boolean {
  const isPod = resource.group === '' && resource.resource === 'pods'
  return !isPod && findController(object) !== undefined
}

/**
 * True for a ReplicaSet or ReplicationController that a controller owns. The owner finds it by its
 * template, and would create another for each one that a mutation has changed.
 */
export function isOwnedReplicaSet(request: AdmissionRequest): boolean {
  const { group, kind } = request.kind
  const isReplicaSet = ['apps/ReplicaSet', '/ReplicationController'].includes(`${group}/${kind}`)
  return isReplicaSet && isControllerOwned(request)
}

/**
 * True for a ReplicaSet without replicas. A restore brings back a Deployment's old ones without
 * their owner, often with images that have left the registry.
 */
export function isEmptyReplicaSet({ object, kind }: AdmissionRequest): boolean {
  const isReplicaSet = kind.group === 'apps' && kind.kind === 'ReplicaSet'
  return isReplicaSet && fieldAt(object, 'spec', 'replicas') === 0
}
