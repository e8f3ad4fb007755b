import type { KubeTransport } from '#shared/cluster/kube-client.ts'
import { getName, objectAt, stringAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, stringifyJson } from '#shared/json.ts'
import { scriptedReply } from '#shared/tools/apiserver/answers/scripted.ts'
import type { ClusterState } from '#shared/tools/apiserver/context.ts'
import type { AdmissionChain } from '#shared/tools/apiserver/types.ts'
import type { WebhookClient } from '#shared/tools/apiserver/webhook-client.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { Random } from '#test/generator/random.ts'
import { createChain } from '#test/shared/tools/fleet/verified-list/invariant-cluster.ts'
import {
  type ApiServer,
  INJECTORS,
  inject,
  NAMESPACES,
  type Reply,
  toResource,
  writeInjector,
} from './api-server.ts'
import type { Network } from './network.ts'
import { KubeProxy, toKubeResponse } from './proxy.ts'

const PATH =
  /^\/(?:api|apis\/([^/]+))\/(v\w+)(?:\/namespaces\/([^/]+)(?=\/))?\/([^/]+)(?:\/([^/]+))?(?:\/(\w+))?$/

/** Requests for these go through the admission chain. All others are only stored. */
const ADMITTED = ['pods', 'deployments', 'replicasets', 'cronjobs', 'jobs']

const ADMISSION = [
  'mutatingwebhookconfigurations',
  'validatingwebhookconfigurations',
  'mutatingadmissionpolicies',
  'mutatingadmissionpolicybindings',
]

/** By API version. The workloads are those of the first three, which have namespaces. */
const KINDS = {
  v1: ['Pod', 'ReplicationController'],
  'apps/v1': ['Deployment', 'ReplicaSet', 'StatefulSet', 'DaemonSet'],
  'batch/v1': ['CronJob', 'Job'],
  'admissionregistration.k8s.io/v1': ['MutatingAdmissionPolicy', 'MutatingAdmissionPolicyBinding'],
}

const DISCOVERY: Record<string, JsonObject> = {
  '/version': { major: '1', minor: '36', gitVersion: 'v1.36.0' },
  '/apis': {
    groups: Object.keys(KINDS)
      .slice(1)
      .map((groupVersion) => {
        const preferredVersion = { groupVersion, version: 'v1' }
        return { name: groupVersion.slice(0, -3), versions: [preferredVersion], preferredVersion }
      }),
  },
  ...Object.fromEntries(
    Object.entries(KINDS).map(([groupVersion, kinds], at) => {
      const resources = kinds.map((kind) => ({
        name: toResource(kind),
        kind,
        namespaced: at < 3,
        verbs: ['get', 'list', 'create'],
      }))
      return [`/${at === 0 ? 'api' : 'apis'}/${groupVersion}`, { groupVersion, resources }]
    }),
  ),
}

const USER = { username: 'dev@example.com', groups: ['system:authenticated'] }

type Target = Record<
  'group' | 'version' | 'namespace' | 'resource' | 'name' | 'subresource',
  string
>

function refuse(code: number, message: string): Reply {
  return { code, body: { kind: 'Status', status: 'Failure', message, code } }
}

/** An API server in memory, whose admission is the product's model of the real one. */
export class ModelApiServer implements ApiServer {
  readonly addresses = { endpoint: 'https://admission.example.com' }
  /** By resource, and then by `NAMESPACE/NAME`. */
  #objects = new Map<string, Map<string, JsonObject>>()
  #chain: Promise<AdmissionChain> | undefined
  /** Compiling the webhooks' conditions takes long, and both plays of a history often have the same. */
  readonly #chains = new Map<string, Promise<AdmissionChain>>()
  #version = 0
  #random = new Random(1)
  #network!: Network
  readonly #proxy = new KubeProxy(this)
  readonly #hasTimeouts: boolean

  /** Without timeouts, a call to a function that hangs fails at once. */
  constructor({ hasTimeouts = true } = {}) {
    this.#hasTimeouts = hasTimeouts
  }

  async reset(network: Network): Promise<void> {
    this.#network = network
    this.#objects = new Map()
    this.#random = new Random(1)
    for (const [name, labels] of Object.entries({ ...NAMESPACES, default: {} }))
      this.#store(
        'namespaces',
        storedNamespace(name, { ...labels, 'kubernetes.io/metadata.name': name }),
      )
    for (const name of INJECTORS)
      this.#store(ADMISSION[0]!, writeInjector(name, { url: 'https://injector.example.com/' }))
  }

  async send(method: string, address: string, body: JsonObject = {}): Promise<Reply> {
    const [path = '', query = ''] = address.split('?')
    const [, group = '', version = '', namespace = '', resource, name = '', subresource = ''] =
      PATH.exec(path) ?? []
    if (path in DISCOVERY) return { code: 200, body: DISCOVERY[path]! }
    if (resource === undefined) return refuse(404, `the model does not serve ${path}`)
    const stored = this.#list(resource).get(`${namespace}/${name}`)
    if (method === 'GET' && name === '')
      return { code: 200, body: { metadata: {}, items: this.#select(resource, namespace) } }
    // Only an administrator may ask about another user's rights.
    if (resource === 'subjectaccessreviews') return refuse(403, 'forbidden')
    if (resource.endsWith('reviews')) return { code: 201, body: { status: { allowed: true } } }
    if (stored === undefined && !['POST', 'PATCH'].includes(method))
      return refuse(404, `${name} not found`)
    if (method === 'GET') return { code: 200, body: stored! }
    if (method === 'DELETE') {
      this.#list(resource).delete(`${namespace}/${name}`)
      if (ADMISSION.includes(resource)) this.#chain = undefined
      return { code: 200, body: {} }
    }
    if (!ADMITTED.includes(resource) || subresource === 'status')
      return { code: 200, body: this.#store(resource, body) }
    return this.#admit(
      { group, version, namespace, resource, name, subresource },
      body,
      stored,
      query.includes('dryRun'),
    )
  }

  readonly transport: KubeTransport = async (path, { method = 'GET', body }) =>
    toKubeResponse(await this.send(method, path, body ? JSON.parse(String(body)) : undefined))

  viewKubeconfig(): Promise<object> {
    return this.#proxy.viewKubeconfig()
  }

  async settle(): Promise<void> {}

  close(): Promise<void> {
    return this.#proxy.close()
  }

  #list(resource: string): Map<string, JsonObject> {
    if (!this.#objects.has(resource)) this.#objects.set(resource, new Map())
    return this.#objects.get(resource)!
  }

  #select(resource: string, namespace = ''): JsonObject[] {
    const all = [...this.#list(resource)].sort(([a], [b]) => (a < b ? -1 : 1))
    return all
      .filter(([key]) => namespace === '' || key.startsWith(`${namespace}/`))
      .map(([, each]) => each)
  }

  #store(resource: string, object: JsonObject): JsonObject {
    const uid = stringAt(object, 'metadata', 'uid') || `uid-${getName(object)}`
    const stored = withMetadata(object, { uid, resourceVersion: `${++this.#version}` })
    this.#list(resource).set(
      `${stringAt(object, 'metadata', 'namespace')}/${getName(object)}`,
      stored,
    )
    if (ADMISSION.includes(resource)) this.#chain = undefined
    return stored
  }

  #loadChain(): Promise<AdmissionChain> {
    const objects = ADMISSION.flatMap((resource) => this.#select(resource)).map((each) => ({
      ...each,
      metadata: { name: objectAt(each, 'metadata').name! },
    }))
    const key = JSON.stringify(objects)
    if (this.#chains.size > 20) this.#chains.clear()
    if (!this.#chains.has(key)) this.#chains.set(key, createChain(objects))
    return this.#chains.get(key)!
  }

  async #admit(
    target: Target,
    object: JsonObject,
    stored: JsonObject | undefined,
    dryRun: boolean,
  ) {
    const { group, version, resource, namespace, subresource } = target
    this.#chain ??= this.#loadChain()
    const chain = await this.#chain
    const state: ClusterState = {
      ...chain.cluster,
      get: (of, within, name) => this.#list(of.resource).get(`${within}/${name}`),
      list: (of, within) => this.#select(of.resource, within),
    }
    const request = {
      operation: stored ? ('UPDATE' as const) : ('CREATE' as const),
      resource: { group, version, resource },
      subresource: subresource || undefined,
      options: { fieldManager: 'kubectl' },
      ...{ namespace, user: USER, dryRun, object, stored },
    }
    const ports = { answer: this.#answer, startedAt: Date.now(), random: () => this.#random.next() }
    const { verdict, status, warnings, ...result } = await chain.admit(request, ports, state)
    if (verdict === 'undecided') throw new Error(`the model cannot decide: ${result.notModelled}`)
    if (verdict === 'refused') return { ...refuse(status.code, status.message), warnings }
    return {
      code: status.code,
      body: dryRun ? result.object! : this.#store(resource, result.object!),
      warnings,
    }
  }

  readonly #answer: WebhookClient = async (call) => {
    if (call.url.startsWith('https://injector.'))
      return scriptedReply({ http: { body: inject(call.review!) } }, call)
    const reply = await this.#network.callFunction(call.url, stringifyJson(call.review!))
    if (reply === 'hangs' && this.#hasTimeouts) return scriptedReply({ hang: true }, call)
    if (typeof reply === 'string')
      return scriptedReply({ error: 'connect: connection refused' }, call)
    return scriptedReply({ http: { status: reply.status, body: reply.body } }, call)
  }
}
