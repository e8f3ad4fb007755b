import type { JsonObject, JsonValue } from '#shared/json.ts'
import type { ScriptedAnswer } from '#shared/tools/apiserver/answers/scripted.ts'
import { TYPES_MINOR } from '#shared/tools/apiserver/kinds/load.ts'
import type { ChainRequest, ChainResult } from '#shared/tools/apiserver/types.ts'
import { play } from '../play.ts'

/** Fields of a webhook, and what it answers. It validates if its name starts with `v`. */
export type HookSetup = JsonObject & { says?: ScriptedAnswer | ScriptedAnswer[] }

/** One request, for the chain and for a real API server alike. By default it creates `MAP`. */
export interface Scenario extends Partial<ChainRequest> {
  hooks: Record<string, HookSetup>
  /** Fields of the spec of a MutatingAdmissionPolicy. The order of several would be random. */
  policy?: JsonObject
  /** Objects that are created before any webhook exists. */
  existing?: JsonObject[]
}

/** A sentence, its scenario, the HTTP status with the webhooks called, and part of the result. */
export type Row = [string, Scenario, string, string?]

export const metadata = { name: 'it', labels: { tier: 'web' } }
export const MAP = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { size: 's' } }
export const POD = {
  apiVersion: 'v1',
  kind: 'Pod',
  metadata,
  spec: { containers: [{ name: 'app', image: 'app:1' }] },
}
export const KITE = { apiVersion: 'toys.test/v1', kind: 'Kite', metadata, spec: { tails: [1, 2] } }

const OPEN = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
const spec = { ...OPEN, properties: { shape: { type: 'string', default: 'diamond' } } }
export const KITES = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'kites.toys.test' },
  spec: {
    group: 'toys.test',
    scope: 'Namespaced',
    names: { plural: 'kites', kind: 'Kite' },
    versions: ['v1', 'v2'].map((name) => ({
      name,
      served: true,
      storage: name === 'v1',
      schema: { openAPIV3Schema: { type: 'object', properties: { spec } } },
    })),
  },
}

export const AGAIN = { reinvocationPolicy: 'IfNeeded' }
export const IGNORE = { failurePolicy: 'Ignore' }
export const patches = (...patch: JsonValue[]) => ({ says: { patch } })
export const adds = (path: string, value: JsonValue) => patches({ op: 'add', path, value })
export const removes = (path: string) => patches({ op: 'remove', path })
export const labels = (key: string, value = 'yes') => adds(`/metadata/labels/${key}`, value)
export const selects = (key: string, operator = 'Exists') => ({
  objectSelector: { matchExpressions: [{ key, operator }] },
})
export const when = (...expressions: string[]) => ({
  matchConditions: expressions.map((expression, index) => ({ name: `c${index}`, expression })),
})
export const covers = (rule: JsonObject = {}) => ({
  rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources: ['*/*'], ...rule }],
})
/** A patch that applies and changes nothing. */
export const IDLE = patches({ op: 'test', path: '/nothing', value: null })

export const applies = (expression: string) => ({
  mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
})
export const computes = (operation: string) => ({
  mutations: [{ patchType: 'JSONPatch', jsonPatch: { expression: `[JSONPatch{${operation}}]` } }],
})
export const appliesLabel = (key: string, value = 'yes') =>
  applies(`Object{metadata: Object.metadata{labels: {'${key}': '${value}'}}}`)

/** A MutatingAdmissionPolicy and its binding. */
export function boundPolicy(name: string, fields: JsonObject, matchResources: JsonObject) {
  const common = { apiVersion: 'admissionregistration.k8s.io/v1beta1', metadata: { name } }
  const { rules } = covers({ operations: ['CREATE', 'UPDATE'], scope: 'Namespaced' })
  const usual = { reinvocationPolicy: 'Never', matchConstraints: { resourceRules: rules } }
  return [
    { ...common, kind: 'MutatingAdmissionPolicy', spec: { ...usual, ...fields } },
    {
      ...common,
      kind: 'MutatingAdmissionPolicyBinding',
      spec: { policyName: name, matchResources },
    },
  ]
}

/** Where a scenario takes place. */
export interface Site {
  namespace: string
  origin: string
  caBundle: string
}

export function resourceOf(object: JsonObject) {
  const [version = '', group = ''] = `${object.apiVersion}`.split('/').reverse()
  return { group, version, resource: `${object.kind}s`.toLowerCase().replace(/ys$/, 'ies') }
}

/** The objects, answers and request of a scenario. Its webhooks see only its own namespace. */
export function staged({ hooks, policy, existing = [], ...given }: Scenario, site: Site) {
  const { namespace, origin, caBundle } = site
  const webhooks = Object.entries(hooks).map(
    ([name, { says: _, namespaceSelector, ...fields }]) => ({
      name: `${name}.hooks.test`,
      clientConfig: { url: `${origin}/${namespace}/${name}`, caBundle },
      sideEffects: 'None',
      admissionReviewVersions: ['v1'],
      namespaceSelector: { ...(namespaceSelector as object), matchLabels: { site: namespace } },
      ...covers({ scope: 'Namespaced' }),
      ...fields,
    }),
  )
  const { operation = given.patch ? 'UPDATE' : 'CREATE' } = given
  const object = given.object ?? (operation === 'CREATE' ? MAP : undefined)
  return {
    objects: [
      {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: namespace, labels: { site: namespace } },
      },
      ...existing.map((each) => ({
        ...each,
        metadata: { ...(each.metadata as object), namespace },
      })),
    ],
    configurations: ['Mutating', 'Validating'].map((phase) => ({
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: `${phase}WebhookConfiguration`,
      metadata: { name: namespace },
      webhooks: webhooks.filter(({ name }) => name.startsWith('v') === (phase === 'Validating')),
    })),
    policies: policy
      ? boundPolicy(namespace, policy, { namespaceSelector: { matchLabels: { site: namespace } } })
      : [],
    answers: Object.fromEntries(
      Object.entries(hooks).map(([name, { says = {} }]) => [`${name}.hooks.test`, [says].flat()]),
    ),
    request: {
      operation,
      object,
      namespace,
      name: operation === 'CREATE' && !given.subresource ? '' : 'it',
      resource: resourceOf(existing[0] ?? object ?? MAP),
      user: { username: 'admin', uid: 'admin', groups: ['system:masters', 'system:authenticated'] },
      ...given,
    },
  }
}

export function playScenario(
  scenario: Scenario,
  site: Site = { namespace: 'shop', origin: 'https://hooks.test', caBundle: '' },
  minor = TYPES_MINOR,
): Promise<ChainResult> {
  const { objects, configurations, policies, answers, request } = staged(scenario, site)
  return play([KITES, ...objects, ...configurations, ...policies], request, {
    answers,
    isComplete: true,
    minor,
  })
}

export function callsIn({ steps }: ChainResult) {
  return steps.flatMap((step) => step.call?.exchanges ?? []).map(({ call }) => call)
}
