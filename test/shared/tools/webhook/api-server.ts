import { createChain } from '#cli/emulators/apiserver/server.ts'
import { parseReview } from '#shared/admission/review.ts'
import { ADMISSION_API_VERSION, type AdmissionRequest } from '#shared/admission/types.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { getTypeMeta } from '#shared/tools/apiserver/api-version.ts'
import type { RequestAttributes } from '#shared/tools/apiserver/context.ts'
import { matchRequest, readCriteria } from '#shared/tools/apiserver/match.ts'
import { validatingPolicies } from '#shared/tools/apiserver/policies/validating.ts'
import { convertRequest, reviewRequest } from '#shared/tools/apiserver/review.ts'
import { pastContext } from '#shared/tools/apiserver/server/stored.ts'
import { StatusError } from '#shared/tools/apiserver/status.ts'
import type { StepReport } from '#shared/tools/apiserver/trace.ts'
import { type Hook, readHooks } from '#shared/tools/apiserver/webhooks/hook.ts'
import { selectHook } from '#shared/tools/apiserver/webhooks/select.ts'
import type { CompanionPolicy } from '#shared/tools/webhook/companion/objects.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'

// Single stages of the admission chain, so that a sketch of an object will do and one webhook's
// refusal does not hide what becomes of the next.

/** A request to the API server, in the version that the client used. */
export interface Asked {
  group: string
  version: string
  resource: string
  kind: string
  subResource: string
  operation: 'CREATE' | 'UPDATE' | 'DELETE'
  /** Empty for cluster-scoped objects. */
  namespace: string
  labels: Record<string, string>
  user: string
  groups?: string[]
  /** It has an owner, which is its controller or not. */
  owner?: { controller?: boolean }
  spec?: JsonObject
  /** The same as `spec` when absent. */
  oldSpec?: JsonObject
}

/** A version and group that the API server would convert the object to. */
export interface Form {
  group: string
  version: string
  kind: string
}

/** The result of matching. `refused`: a match condition failed and the request is rejected. */
export type Call = { sent: Form } | 'not called' | 'refused'

const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
const NAMESPACES = { 'team-a': { tier: 'gold' }, 'team-b': {}, 'kube-system': { tier: 'gold' } }

function definitionOf(kind: string, plural: string): JsonObject {
  const versions = ['v1', 'v2'].map((name) => ({
    name,
    served: true,
    storage: name === 'v1',
    schema,
  }))
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.example.com` },
    spec: { group: 'example.com', scope: 'Namespaced', names: { kind, plural }, versions },
  }
}

const { cluster } = await createChain([
  definitionOf('Widget', 'widgets'),
  definitionOf('Deployment', 'deployments'),
  ...Object.entries(NAMESPACES).map(([name, labels]) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name, labels },
  })),
])
const context = pastContext(cluster, 0)

/** Labels of the namespace that a request is in; of a Namespace that is written, its own. */
export function namespaceLabels({ resource, operation, namespace, labels }: Asked): JsonObject {
  return resource === 'namespaces' && operation !== 'DELETE'
    ? { ...labels, 'kubernetes.io/metadata.name': namespace }
    : objectAt(context.namespace(namespace), 'metadata', 'labels')
}

function attributesOf(asked: Asked): RequestAttributes {
  const { operation, namespace, owner, spec = {}, oldSpec = spec } = asked
  const resource = cluster.catalog.resource(asked, asked.subResource)!
  const { name, labels } =
    asked.resource === 'namespaces'
      ? { name: namespace, labels: namespaceLabels(asked) }
      : { name: 'x', labels: asked.labels }
  const metadata = { name, labels, ...(owner && { ownerReferences: [owner] }) }
  const object = { ...getTypeMeta(resource.kind.gvk), metadata, spec }
  return {
    operation,
    resource,
    namespace,
    name,
    user: { username: asked.user, ...(asked.groups && { groups: asked.groups }) },
    dryRun: false,
    object: operation === 'DELETE' ? null : object,
    oldObject: operation === 'CREATE' ? null : { ...object, spec: oldSpec },
    options: null,
  }
}

/** The form in which match constraints take a request; undefined if they do not match. */
export function formFor(constraints: object, asked: Asked): Form | undefined {
  const criteria = readCriteria({ ...constraints }, 'resourceRules')
  const match = matchRequest(criteria, attributesOf(asked), context)
  return match.isMatch ? match.resource.kind.gvk : undefined
}

/** The review that a call sends. */
export function reviewOf(asked: Asked, form: Form): AdmissionRequest {
  const matched = cluster.catalog.resource({ ...asked, ...form }, asked.subResource)!
  const converted = convertRequest(matched, attributesOf(asked), context)
  const request = { uid: 'u', ...reviewRequest(matched, converted) }
  return parseReview({ apiVersion: ADMISSION_API_VERSION, kind: 'AdmissionReview', request })
}

const hooks = new WeakMap<Webhook, Hook[]>()
const inputOf = (object: object) => [{ object: { ...object } }]

/** Whether and how an API server calls a webhook, by its rules, selectors and match conditions. */
export function callOf(webhook: Webhook, asked: Asked): Call {
  const own =
    hooks.get(webhook) ?? readHooks(inputOf({ webhooks: [webhook] }), 'validate', cluster.minor)
  hooks.set(webhook, own)
  try {
    const invocation = selectHook(own[0]!, attributesOf(asked), context)
    return invocation ? { sent: invocation.matched.kind.gvk } : 'not called'
  } catch (thrown) {
    if (thrown instanceof StatusError) return 'refused'
    throw thrown
  }
}

/** What a policy makes of a request with these attributes, under the action Warn. */
export function policyStep(
  policy: CompanionPolicy,
  asked: Asked,
  attributes: Partial<RequestAttributes>,
): StepReport {
  const binding = { spec: { policyName: policy.metadata.name, validationActions: ['Warn'] } }
  const steps: StepReport[] = []
  const run = validatingPolicies(inputOf(policy), inputOf(binding), cluster)
  run({ ...attributesOf(asked), ...attributes }, { ...context, report: (step) => steps.push(step) })
  return steps[0]!
}
