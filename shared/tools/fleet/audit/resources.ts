import { toApiVersion } from '../../../admission/workloads.ts'
import type { KubeClient, ListOptions } from '../../../cluster/kube-client.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { type ApiResource, type Discovery, discoverInDump, discoverResources } from './discovery.ts'

/**
 * The workloads whose templates an audit evaluates. An owner comes before the kinds that it makes.
 */
export const WORKLOAD_RESOURCES = [
  { group: 'apps', resource: 'deployments', kind: 'Deployment', verbs: ['list'] },
  { group: 'apps', resource: 'statefulsets', kind: 'StatefulSet', verbs: ['list'] },
  { group: 'apps', resource: 'daemonsets', kind: 'DaemonSet', verbs: ['list'] },
  { group: 'batch', resource: 'cronjobs', kind: 'CronJob', verbs: ['list'] },
  { group: '', resource: 'replicationcontrollers', kind: 'ReplicationController', verbs: ['list'] },
  { group: 'apps', resource: 'replicasets', kind: 'ReplicaSet', verbs: ['list'] },
  { group: 'batch', resource: 'jobs', kind: 'Job', verbs: ['list'] },
] as const

/** What an audit lists in all namespaces. Image policies need no other access to a cluster. */
export const AUDIT_RESOURCES = [
  { group: '', resource: 'pods', kind: 'Pod', verbs: ['list'] },
  { group: '', resource: 'namespaces', kind: 'Namespace', verbs: ['list'] },
  ...WORKLOAD_RESOURCES,
] as const

/** The command that dumps them. */
export const DUMP_COMMAND =
  'kubectl get pods,deploy,sts,ds,cronjobs,rc,rs,jobs,namespaces -A -o json --show-managed-fields'

export type AuditedKind = (typeof AUDIT_RESOURCES)[number]['kind']

/** Where the objects of a cluster come from: its API server, or a dump. */
export interface ObjectSource {
  /** True for a dump, which may lack the owners and namespaces of its Pods. */
  isDump: boolean
  /** The client for the API server. Absent for a dump. */
  client?: KubeClient | undefined
  /** Passes each object through `keep` as it arrives. */
  list<T>(kind: AuditedKind, keep: (object: JsonObject) => T): Promise<T[]>
  /** The resources of these API groups, and perhaps others. */
  discover(groups: ReadonlySet<string>): Promise<Discovery>
  /** Like `list`, for one namespace or, if that is empty, for all. */
  listResource<T>(
    api: ApiResource,
    namespace: string,
    keep: (object: JsonObject) => T,
  ): Promise<T[]>
}

const LIST_OPTIONS: Readonly<Partial<Record<AuditedKind, ListOptions>>> = {
  Pod: { fieldSelector: 'status.phase!=Succeeded,status.phase!=Failed' },
}

/** Lists from an API server. */
export function createApiSource(client: KubeClient): ObjectSource {
  return {
    isDump: false,
    client,
    async list(kind, keep) {
      const { group, resource } = findResource(kind)
      const collection = { apiVersion: toApiVersion(group), resource, namespace: '' }
      return client.list(collection, keep, LIST_OPTIONS[kind])
    },
    discover: (groups) => discoverResources(client, groups),
    listResource: ({ apiVersion, resource }, namespace, keep) =>
      client.list({ apiVersion, resource, namespace }, keep),
  }
}

/** Lists from the objects of a dump. */
export function createDumpSource(objects: readonly JsonObject[]): ObjectSource {
  return {
    isDump: true,
    async list(kind, keep) {
      const apiVersion = toApiVersion(findResource(kind).group)
      const found = objects.filter((each) => each.kind === kind && each.apiVersion === apiVersion)
      return found.map(keep)
    },
    discover: async () => discoverInDump(objects),
    listResource: async ({ apiVersion, kind }, namespace, keep) =>
      objects
        .filter((each) => each.kind === kind && each.apiVersion === apiVersion)
        .filter((each) => ['', stringAt(each, 'metadata', 'namespace')].includes(namespace))
        .map(keep),
  }
}

function findResource(kind: AuditedKind) {
  const found = AUDIT_RESOURCES.find((each) => each.kind === kind)
  if (found === undefined) throw new TypeError(`an audit does not list ${kind}`)
  return found
}

/** A resource as kubectl names it. */
export function formatResource(group: string, resource: string): string {
  return group === '' || group === '*' ? resource : `${resource}.${group}`
}
