import type { KubeTransport } from '#shared/cluster/kube-client.ts'
import { objectAt, objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import type { Network } from './network.ts'
import type { Addresses } from './project.ts'

export interface Reply {
  code: number
  /** The object, or a Status. */
  body: JsonObject
  warnings?: readonly string[]
}

/** What a history needs of an API server. The model and the real one both are such. */
export interface ApiServer {
  addresses: Addresses
  /** Empties the cluster but for its namespaces and injectors, and has it call these functions. */
  reset(network: Network): Promise<void>
  /** `path` may have a query. */
  send(method: string, path: string, body?: JsonObject): Promise<Reply>
  /** The same requests, for the commands. */
  transport: KubeTransport
  /** What `kubectl config view` prints for this server. */
  viewKubeconfig(): Promise<object>
  /** Returns once the API server applies the webhooks and roles that have been written. */
  settle(): Promise<void>
  close(): Promise<void>
}

export const NAMESPACES = { shop: { zone: 'prod' }, lab: {} }

export const toResource = (kind: string) => `${kind.toLowerCase().replace(/y$/, 'ie')}s`

export const SIDECAR = 'example.com/sidecar'

/** The API server calls webhooks by name, so the first comes before Countersign's and the second after. */
export const INJECTORS = ['early', 'tardy'] as const

export function writeInjector(name: string, clientConfig: JsonObject): JsonObject {
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const webhook = {
    name: `${name}.example.com`,
    clientConfig,
    rules: [rule],
    objectSelector: { matchLabels: { injector: name } },
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
  }
  const type = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'MutatingWebhookConfiguration',
  }
  return { ...type, metadata: { name }, webhooks: [webhook] }
}

/** The injectors' answer, which adds the container that the Pod's annotation names. */
export function inject(review: JsonObject): string {
  const pod = objectAt(review, 'request', 'object')
  const value = { name: 'sidecar', image: stringAt(pod, 'metadata', 'annotations', SIDECAR) }
  const hasIt = objectsAt(pod, 'spec', 'containers').some(({ name }) => name === value.name)
  const patch = btoa(
    JSON.stringify(hasIt ? [] : [{ op: 'add', path: '/spec/containers/-', value }]),
  )
  const response = {
    uid: stringAt(review, 'request', 'uid'),
    allowed: true,
    patchType: 'JSONPatch',
    patch,
  }
  return JSON.stringify({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', response })
}
