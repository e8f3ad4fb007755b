import { getName, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { CONFIGURING_GROUPS } from '../api-version.ts'
import type { ClusterState } from '../context.ts'
import { getStorageKey } from '../server/cluster.ts'
import { loadChain } from '../server/load.ts'
import type { InputError, InputObject } from '../source.ts'
import { type GroupResource, resourceText } from '../status.ts'
import type { AdmissionChain, ChainPorts, ChainRequest, ChainResult } from '../types.ts'
import { isUnsupportedPolicy } from '../unsupported-policies.ts'
import { getStatedMinor } from '../versions.ts'
import type { SimulationInput } from './options.ts'

/** Returns the objects of a cluster. Those in `old` replace objects of the same name. */
export function givenObjects(input: SimulationInput): InputObject[] {
  const { cluster, old = [], manifests, isCollection, namespace } = input
  const layers = [isCollection ? manifests : [], cluster, old].map((objects) =>
    objects.map((each) => ({ ...each, object: placed(each.object, namespace) })),
  )
  return layers.reduce((below, above) => {
    const replaced = new Set(above.map(({ object }) => getIdentity(object)))
    return [...below.filter(({ object }) => !replaced.has(getIdentity(object))), ...above]
  })
}

/** Cluster-scoped objects lose the namespace again when they are decoded. */
export function placed(object: JsonObject, namespace: string | undefined): JsonObject {
  const own = stringAt(object, 'metadata', 'namespace')
  return own ? object : withMetadata(object, { namespace: namespace || 'default' })
}

/** Equal for all versions of one object. */
export function getIdentity(object: JsonObject): string {
  return `${getGroup(object)} ${stringAt(object, 'kind')} ${getStorageKey(object)}`
}

function getGroup(object: JsonObject): string {
  return stringAt(object, 'apiVersion').split('/').at(-2) ?? ''
}

/** A cluster that keeps what is admitted. Its chain is rebuilt only when its configuration changes. */
export class GrowingCluster {
  #chain: AdmissionChain
  /** As given or as admitted, by identity. */
  readonly #objects = new Map<string, InputObject>()
  /** Objects added since the chain was built, by resource and storage key. */
  readonly #added = new Map<string, Map<string, JsonObject>>()
  #changedGroup: string | undefined

  constructor(chain: AdmissionChain, objects: readonly InputObject[]) {
    this.#chain = chain
    for (const each of objects) this.#objects.set(this.#identityOf(each.object), each)
  }

  get state(): ClusterState {
    const built = this.#chain.cluster
    const added = (resource: GroupResource) => this.#added.get(resourceText(resource))
    return {
      ...built,
      get: (resource, namespace, name) =>
        added(resource)?.get(`${namespace}/${name}`) ?? built.get(resource, namespace, name),
      list: (resource, namespace) =>
        mergeObjectList(built.list(resource, namespace), added(resource), namespace),
    }
  }

  admit(
    request: ChainRequest,
    ports: ChainPorts,
    getQuotaUse: Required<ClusterState>['getQuotaUse'],
  ): Promise<ChainResult> {
    return this.#chain.admit(request, ports, { ...this.state, getQuotaUse })
  }

  /** An object of the cluster as its file has it. */
  asWritten(held: JsonObject): JsonObject {
    return this.#objects.get(getIdentity(held))?.object ?? held
  }

  store(resource: GroupResource, input: InputObject): void {
    const { object } = input
    const name = resourceText(resource)
    this.#objects.set(getIdentity(object), input)
    this.#added.set(
      name,
      (this.#added.get(name) ?? new Map<string, JsonObject>()).set(getStorageKey(object), object),
    )
    if (CONFIGURING_GROUPS.includes(resource.group) || isUnsupportedPolicy(input))
      this.#changedGroup = resource.group
    if (name === 'namespaces') this.#addDefaultAccount(getName(object))
  }

  /** Rebuilds the chain if `next` needs it. A run of policies, or one of CRDs, takes effect together. */
  async settle(next?: JsonObject): Promise<readonly InputError[]> {
    if (this.#changedGroup === undefined || (next && getGroup(next) === this.#changedGroup))
      return []
    const { isComplete } = this.#chain.cluster
    const minor = getStatedMinor(this.#chain.cluster)
    const loaded = await loadChain({ objects: [...this.#objects.values()], minor, isComplete })
    this.#changedGroup = undefined
    if (!loaded.ok) return loaded.errors
    this.#chain = loaded.chain
    this.#added.clear()
    return []
  }

  /** A controller gives one to every new namespace. */
  #addDefaultAccount(namespace: string): void {
    const accounts = { group: '', resource: 'serviceaccounts' }
    if (this.state.get(accounts, namespace, 'default')) return
    const metadata = { name: 'default', namespace }
    this.store(accounts, { object: { apiVersion: 'v1', kind: 'ServiceAccount', metadata } })
  }

  #identityOf(object: JsonObject): string {
    const served = this.#chain.cluster.catalog.resourceOf(
      stringAt(object, 'apiVersion'),
      stringAt(object, 'kind'),
    )
    return getIdentity(
      served?.isNamespaced ? object : withMetadata(object, { namespace: undefined }),
    )
  }
}

/** `added` is keyed by storage key, and replaces objects with the same key. */
export function mergeObjectList(
  built: readonly JsonObject[],
  added: ReadonlyMap<string, JsonObject> | undefined,
  namespace: string | undefined,
): readonly JsonObject[] {
  if (added === undefined) return built
  return [...built.filter((object) => !added.has(getStorageKey(object))), ...added.values()]
    .filter((object) => !namespace || stringAt(object, 'metadata', 'namespace') === namespace)
    .sort((a, b) => (getStorageKey(a) < getStorageKey(b) ? -1 : 1))
}
