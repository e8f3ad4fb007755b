import { getOwn, isJsonObject, type JsonValue } from '../json.ts'
import type { KubeClient } from './kube-client.ts'

/** An object, as an owner reference names it. */
export interface Owner {
  apiVersion: string
  kind: string
  name: string
  uid: string
}

/** Pods, and the kinds of Kubernetes that own them. */
export const POD_OWNERS = [
  { apiVersion: 'v1', kind: 'Pod', resource: 'pods' },
  { apiVersion: 'v1', kind: 'ReplicationController', resource: 'replicationcontrollers' },
  { apiVersion: 'apps/v1', kind: 'DaemonSet', resource: 'daemonsets' },
  { apiVersion: 'apps/v1', kind: 'Deployment', resource: 'deployments' },
  { apiVersion: 'apps/v1', kind: 'ReplicaSet', resource: 'replicasets' },
  { apiVersion: 'apps/v1', kind: 'StatefulSet', resource: 'statefulsets' },
  { apiVersion: 'batch/v1', kind: 'CronJob', resource: 'cronjobs' },
  { apiVersion: 'batch/v1', kind: 'Job', resource: 'jobs' },
] as const

/** The resource name of a kind in `POD_OWNERS`. */
export function findResource(object: Pick<Owner, 'apiVersion' | 'kind'>): string | undefined {
  const { apiVersion, kind } = object
  return POD_OWNERS.find((each) => each.apiVersion === apiVersion && each.kind === kind)?.resource
}

/** The controller in the owner references of an object's `metadata`. */
export function getController(metadata: JsonValue | undefined): Owner | undefined {
  const references = isJsonObject(metadata) ? getOwn(metadata, 'ownerReferences') : undefined
  for (const reference of Array.isArray(references) ? references : []) {
    if (!isJsonObject(reference) || getOwn(reference, 'controller') !== true) continue
    const [apiVersion, kind, name, uid] = ['apiVersion', 'kind', 'name', 'uid'].map((key) => {
      const value = getOwn(reference, key)
      return typeof value === 'string' ? value : ''
    })
    if (apiVersion && kind && name && uid) return { apiVersion, kind, name, uid }
  }
  return undefined
}

/** Whether an object's controller counts as its owner. The audit draws the same line. */
export function isBelowTop(object: Pick<Owner, 'apiVersion' | 'kind'>): boolean {
  return ['pods', 'replicasets', 'jobs'].includes(findResource(object) ?? '')
}

/**
 * The top owner of a workload, or of an object of another `resource`. Undefined if the object is not
 * stored or is being deleted: the garbage collector must never be shown an owner before it exists,
 * because it remembers absent owners.
 */
export async function findTopOwner(
  client: KubeClient,
  namespace: string,
  object: Owner,
  resource: string,
): Promise<Owner | undefined> {
  const collection = { apiVersion: object.apiVersion, resource, namespace }
  const stored = await client.get(collection, object.name, { metadataOnly: true })
  const metadata = stored && getOwn(stored, 'metadata')
  if (!isJsonObject(metadata) || getOwn(metadata, 'uid') !== object.uid) return undefined
  if (getOwn(metadata, 'deletionTimestamp') !== undefined) return undefined
  return (isBelowTop(object) && getController(metadata)) || object
}
