import { objectPath } from '../../cluster/path.ts'
import { getOwn, isJsonObject, type JsonValue } from '../../json.ts'
import { type KubeClient, KubeStatusError } from '../client.ts'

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

/** Objects from a Pod to its top owner. Real chains have three, and a cycle has no end. */
const MAX_OWNERS = 6

const METADATA = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1'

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

/**
 * Follows the controllers of a stored object to the last one, or to the first of a kind that is not
 * Kubernetes' own. Undefined if an object on the way is not stored or is being deleted: the garbage
 * collector must never be shown an owner before it exists, as it remembers absent owners.
 */
export async function findTopOwner(
  client: KubeClient,
  namespace: string,
  start: Owner,
): Promise<Owner | undefined> {
  let owner = start
  for (let count = 0; count < MAX_OWNERS; count++) {
    const resource = findResource(owner)
    if (resource === undefined) return count === 0 ? undefined : owner
    const path = objectPath({ apiVersion: owner.apiVersion, resource, namespace }, owner.name)
    const metadata = await client.send({ path, headers: { accept: METADATA } }).then(
      ({ body }) => getOwn(body, 'metadata'),
      (thrown) => {
        if (thrown instanceof KubeStatusError && thrown.status === 404) return undefined
        throw thrown
      },
    )
    if (!isJsonObject(metadata) || getOwn(metadata, 'uid') !== owner.uid) return undefined
    if (getOwn(metadata, 'deletionTimestamp') !== undefined) return undefined
    const controller = getController(metadata)
    if (controller === undefined) return owner
    owner = controller
  }
  return undefined
}
