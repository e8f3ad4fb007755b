import { toCreation } from '../../../../admission/creation.ts'
import { findController, type Owner, toOwner } from '../../../../admission/owner.ts'
import type { AdmissionRequest } from '../../../../admission/types.ts'
import { isBelowTop } from '../../../../cluster/owners.ts'
import { objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { ApiResource } from '../discovery.ts'

/** An object that ValidatingPolicies evaluate as it is stored, like Kyverno's background scan. */
export interface StoredObject {
  self: Owner
  /** The namespace is empty for a cluster-scoped object. */
  namespace: string
  /** The controller of a Pod, ReplicaSet or Job. Any other object is a top owner itself. */
  controller: Owner | undefined
  request: AdmissionRequest
  /** The keys of the policies that it was listed for. Undefined means all policies. */
  granted: ReadonlySet<string> | undefined
  /**
   * In a what-if, the new Pod or Job after the current MutatingPolicies, if that result differs.
   */
  current?: StoredObject | undefined
}

export type Api = Omit<ApiResource, 'isListable'>

export const PODS: Api = {
  apiVersion: 'v1',
  group: '',
  version: 'v1',
  resource: 'pods',
  kind: 'Pod',
  isNamespaced: true,
}

export const JOBS: Api = {
  apiVersion: 'batch/v1',
  group: 'batch',
  version: 'v1',
  resource: 'jobs',
  kind: 'Job',
  isNamespaced: true,
}

export const REPLICA_SETS: Api = {
  apiVersion: 'apps/v1',
  group: 'apps',
  version: 'v1',
  resource: 'replicasets',
  kind: 'ReplicaSet',
  isNamespaced: true,
}

/** Reads an item of a list, which lacks its `apiVersion` and `kind`. */
export function readObject(
  item: JsonObject,
  api: Api,
  granted?: ReadonlySet<string>,
): StoredObject {
  const { apiVersion, group, version, resource, kind } = api
  const { managedFields: _, ...metadata } = objectAt(item, 'metadata')
  const name = stringAt(metadata, 'name')
  const namespace = api.isNamespaced ? stringAt(metadata, 'namespace') || 'default' : ''
  // The request for a Namespace has its name as the namespace.
  const inRequest = group === '' && resource === 'namespaces' ? name : namespace
  const self = toOwner({ ...metadata, apiVersion, kind })
  return {
    self,
    namespace,
    controller: isBelowTop(self) ? findController(item) : undefined,
    request: toCreation(
      { group, version, kind },
      { group, version, resource },
      { name, namespace: inRequest, object: { ...item, apiVersion, kind, metadata } },
    ),
    granted,
  }
}

export function withAddedDigests(
  stored: StoredObject,
  addedDigests: readonly string[] | undefined,
): StoredObject {
  return { ...stored, request: { ...stored.request, addedDigests } }
}

/** The conditions of a Job that makes no more Pods. */
const JOB_ENDS = ['Complete', 'Failed', 'SuccessCriteriaMet', 'FailureTarget']

export function hasJobEnded(job: JsonObject): boolean {
  return objectsAt(job, 'status', 'conditions').some(
    (each) => each.status === 'True' && JOB_ENDS.includes(stringAt(each, 'type')),
  )
}
