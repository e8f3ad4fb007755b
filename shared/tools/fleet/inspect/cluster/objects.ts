import type { Collection } from '../../../../cluster/types.ts'
import { getName, objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import { canonicalJson, type JsonObject } from '../../../../json.ts'
import { compareTexts, isMutatingScope } from '../../../../policy/types.ts'
import { CLUSTER_LABEL, KYVERNO_LABEL } from '../../../webhook/names.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import { type Expected, withoutPlatformTerms } from './platform-terms.ts'

const GROUP = 'admissionregistration.k8s.io'

export const MUTATING = 'MutatingWebhookConfiguration'
export const VALIDATING = 'ValidatingWebhookConfiguration'
export const POLICY = 'ValidatingAdmissionPolicy'
export const BINDING = 'ValidatingAdmissionPolicyBinding'

/** The kinds that a sync writes, and their resources. */
export const RESOURCES: Readonly<Record<string, string>> = {
  [MUTATING]: 'mutatingwebhookconfigurations',
  [VALIDATING]: 'validatingwebhookconfigurations',
  [POLICY]: 'validatingadmissionpolicies',
  [BINDING]: 'validatingadmissionpolicybindings',
}

/**
 * The rights that a sync needs, as the rules of a ClusterRole. It creates Pods only as dry runs.
 */
export const SYNC_RULES = [
  {
    apiGroups: [GROUP],
    resources: Object.values(RESOURCES),
    verbs: ['get', 'list', 'create', 'patch', 'delete'],
  },
  { apiGroups: [''], resources: ['namespaces'], verbs: ['list'] },
  { apiGroups: [''], resources: ['pods'], verbs: ['create'] },
] as const

/** An operator sets this on any webhook configuration to keep the controller away. */
export const PAUSED_ANNOTATION = 'countersign.dev/paused'

/** The labels and annotations that the generator sets. All others are left alone. */
const OWN_LABELS = ['app.kubernetes.io/managed-by', CLUSTER_LABEL, KYVERNO_LABEL]
const OWN_ANNOTATIONS = ['admissions.enforcer/disabled']

export function getCollection(kind: string): Collection {
  return { apiVersion: `${GROUP}/v1`, resource: RESOURCES[kind] ?? '', namespace: '' }
}

export function getKind(object: JsonObject): string {
  return stringAt(object, 'kind')
}

/** Returns `Kind name`, which identifies an object in comparisons and in messages. */
export function describeObject(object: JsonObject): string {
  return `${getKind(object)} ${getName(object)}`
}

export function isWebhookConfiguration(object: JsonObject): boolean {
  return getKind(object) === MUTATING || getKind(object) === VALIDATING
}

export function getWebhooks(object: JsonObject | undefined): JsonObject[] {
  return objectsAt(object, 'webhooks')
}

/** True for a webhook that calls MutatingPolicies. */
export function runsMutations(webhook: JsonObject): boolean {
  const url = parseWebhookUrl(webhook)
  return url !== undefined && isMutatingScope(url.scope)
}

/**
 * Lists the validating webhooks and those of MutatingPolicies. The webhooks that pin digests never
 * deny.
 */
export function listDenyingWebhooks(objects: readonly JsonObject[]): JsonObject[] {
  return objects.flatMap((each) =>
    getWebhooks(each).filter((webhook) => getKind(each) === VALIDATING || runsMutations(webhook)),
  )
}

/** Any value but `false` pauses the controller, so that the value can say who paused it and why. */
export function isPaused(object: JsonObject | undefined): boolean {
  const value = objectAt(object, 'metadata', 'annotations')[PAUSED_ANNOTATION]
  return value !== undefined && value !== 'false'
}

/**
 * Returns the part of a stored object that a sync writes, in the same form as a generated object.
 */
export function getContent(stored: JsonObject, expected: Expected): JsonObject {
  const pick = (field: string, keys: readonly string[]) =>
    Object.entries(objectAt(stored, 'metadata', field)).filter(([key]) => keys.includes(key))
  const annotations = pick('annotations', OWN_ANNOTATIONS)
  return {
    apiVersion: `${GROUP}/v1`,
    kind: getKind(stored),
    metadata: {
      name: getName(stored),
      labels: Object.fromEntries(pick('labels', OWN_LABELS)),
      ...(annotations.length > 0 && { annotations: Object.fromEntries(annotations) }),
    },
    ...withoutPlatformTerms(stored, expected),
  }
}

/** Compares two results of `getContent`, either of which may be absent. */
export function isSameContent(a: JsonObject | undefined, b: JsonObject | undefined): boolean {
  return a === undefined || b === undefined ? a === b : toComparable(a) === toComparable(b)
}

function toComparable(content: JsonObject): string {
  const metadata = objectAt(content, 'metadata')
  // `countersign webhooks` does not set this label under Kyverno's names, and that is no drift.
  const labels = { ...objectAt(metadata, 'labels'), [CLUSTER_LABEL]: '' }
  const webhooks = getWebhooks(content).toSorted((a, b) =>
    compareTexts(stringAt(a, 'name'), stringAt(b, 'name')),
  )
  const spec = objectAt(content, 'spec')
  // The order of webhooks matters only for those that run MutatingPolicies.
  const order = getWebhooks(content).map((each) => runsMutations(each) && stringAt(each, 'name'))
  return canonicalJson({ ...content, metadata: { ...metadata, labels }, webhooks, spec, order })
}

export function findObject(
  objects: readonly JsonObject[],
  like: JsonObject,
): JsonObject | undefined {
  return objects.find((each) => describeObject(each) === describeObject(like))
}
