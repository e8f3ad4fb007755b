import type { JsonObject } from '../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import type { ServedResource } from '../catalog.ts'
import type { ClusterState } from '../context.ts'
import { getName, stringAt } from '../fields.ts'
import { NAMESPACES } from '../match.ts'
import type { InputObject } from '../source.ts'
import { resourceText } from '../status.ts'

export interface ClusterEntry extends InputObject {
  resource: ServedResource
  /** What decoding has dropped. */
  unknownFields?: readonly string[]
}

/** The namespaces that an API server creates itself. */
export const SYSTEM_NAMESPACES: ReadonlySet<string> = new Set([
  'default',
  'kube-system',
  'kube-public',
  'kube-node-lease',
])

/** A Namespace with nothing but what the API server gives it. */
export function bareNamespace(name: string): JsonObject {
  return {
    kind: 'Namespace',
    apiVersion: 'v1',
    metadata: { name, labels: { [NAMESPACE_NAME_LABEL]: name } },
    spec: { finalizers: ['kubernetes'] },
    status: { phase: 'Active' },
  }
}

/** Unlike `context.namespace`, this never guesses. */
export function givenNamespace(cluster: ClusterState, name: string): JsonObject | undefined {
  const isImplied = cluster.isComplete && SYSTEM_NAMESPACES.has(name)
  return cluster.get(NAMESPACES, '', name) ?? (isImplied ? bareNamespace(name) : undefined)
}

export function namespaceAssumption(name: string): string {
  return `namespace ${name} exists and has no labels; give its Namespace to be sure`
}

/** `namespace/name`, which sorts as storage lists objects. */
export function getStorageKey(object: JsonObject): string {
  return `${stringAt(object, 'metadata', 'namespace')}/${getName(object)}`
}

export function createClusterState(
  entries: readonly ClusterEntry[],
  settings: Omit<ClusterState, 'get' | 'list'>,
): ClusterState {
  const resources = new Map<string, Map<string, JsonObject>>()
  const keyed = entries.map((entry) => ({ ...entry, key: getStorageKey(entry.object) }))
  for (const { resource, key, object } of keyed.sort((a, b) => (a.key < b.key ? -1 : 1))) {
    const name = resourceText(resource.gvr)
    resources.set(name, (resources.get(name) ?? new Map<string, JsonObject>()).set(key, object))
  }
  return {
    ...settings,
    get: (resource, namespace, name) =>
      resources.get(resourceText(resource))?.get(`${namespace}/${name}`),
    list: (resource, namespace) =>
      [...(resources.get(resourceText(resource))?.values() ?? [])].filter(
        (object) => !namespace || stringAt(object, 'metadata', 'namespace') === namespace,
      ),
  }
}
