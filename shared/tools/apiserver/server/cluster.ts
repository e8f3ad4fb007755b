import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { grouped } from '../../grouped.ts'
import type { Catalog, ServedResource } from '../catalog.ts'
import type { ClusterState } from '../context.ts'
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

/** The objects of `top`, and those of `base` that they do not replace. */
export function layerClusters(top: ClusterState, base: ClusterState | undefined): ClusterState {
  if (base === undefined) return top
  return {
    ...top,
    get: (...name) => top.get(...name) ?? base.get(...name),
    list(...scope) {
      const [own, others] = [top.list(...scope), base.list(...scope)]
      if (own.length === 0) return others
      const all = new Map([...others, ...own].map((each) => [getStorageKey(each), each]))
      return [...all].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, object]) => object)
    },
  }
}

/** The custom resources of `top`, and all other resources of `base`. */
export function layerCatalogs(top: Catalog, base: Catalog): Catalog {
  const pick = (own: ServedResource | undefined, other: ServedResource | undefined) =>
    own?.kind.custom ? own : (other ?? own)
  return {
    ...base,
    knownKinds: [...base.knownKinds, ...top.knownKinds.filter(({ custom }) => custom)],
    resource: (...name) => pick(top.resource(...name), base.resource(...name)),
    resourceOf: (...name) => pick(top.resourceOf(...name), base.resourceOf(...name)),
    equivalents: (resource) =>
      (top.resource(resource.gvr, resource.subresource) === resource ? top : base).equivalents(
        resource,
      ),
  }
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
  // Every request lists the quotas and LimitRanges of its namespace, among those of hundreds.
  const lists = new Map(
    [...resources].map(([name, objects]) => [
      name,
      grouped(objects.values(), (object) => stringAt(object, 'metadata', 'namespace')),
    ]),
  )
  return {
    ...settings,
    get: (resource, namespace, name) =>
      resources.get(resourceText(resource))?.get(`${namespace}/${name}`),
    list: (resource, namespace) =>
      namespace
        ? (lists.get(resourceText(resource))?.get(namespace) ?? [])
        : [...(resources.get(resourceText(resource))?.values() ?? [])],
  }
}
