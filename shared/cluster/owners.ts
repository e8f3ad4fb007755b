import { findController, type Owner } from '../admission/owner.ts'
import { toApiVersion, WORKLOADS } from '../admission/workloads.ts'
import { fieldAt } from '../json/fields.ts'
import type { KubeClient } from './kube-client.ts'

/** An owner that a report can refer to: the garbage collector knows owners by their uid. */
export type StoredOwner = Owner & { uid: string }

/** Pods, and the kinds of Kubernetes that own them. */
export const POD_OWNERS = WORKLOADS.map((each) => ({
  ...each,
  apiVersion: toApiVersion(each.group),
}))

/** The resource name of a kind in `POD_OWNERS`. */
export function findResource(object: Pick<Owner, 'apiVersion' | 'kind'>): string | undefined {
  const { apiVersion, kind } = object
  return POD_OWNERS.find((each) => each.apiVersion === apiVersion && each.kind === kind)?.resource
}

export function isStored(owner: Owner | undefined): owner is StoredOwner {
  return Boolean(owner?.apiVersion && owner.kind && owner.name && owner.uid)
}

/** The kinds between a Pod and its top owner. */
export const MIDDLE_OWNERS = [
  { apiVersion: 'apps/v1', kind: 'ReplicaSet' },
  { apiVersion: 'batch/v1', kind: 'Job' },
] as const

/** Whether an object's controller counts as its owner. */
export function isBelowTop({ apiVersion, kind }: Pick<Owner, 'apiVersion' | 'kind'>): boolean {
  if (apiVersion === 'v1' && kind === 'Pod') return true
  return MIDDLE_OWNERS.some((each) => each.apiVersion === apiVersion && each.kind === kind)
}

/**
 * The top owner of a workload, or of an object of another `resource`. Undefined if the object is not
 * stored or is being deleted: the garbage collector must never be shown an owner before it exists,
 * because it remembers absent owners.
 */
export async function findTopOwner(
  client: KubeClient,
  namespace: string,
  object: StoredOwner,
  resource: string,
): Promise<StoredOwner | undefined> {
  const collection = { apiVersion: object.apiVersion, resource, namespace }
  const stored = await client.get(collection, object.name, { metadataOnly: true })
  if (!stored || fieldAt(stored, 'metadata', 'uid') !== object.uid) return undefined
  if (fieldAt(stored, 'metadata', 'deletionTimestamp') !== undefined) return undefined
  const controller = isBelowTop(object) ? findController(stored) : undefined
  return isStored(controller) ? controller : object
}
