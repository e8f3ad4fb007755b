import type { CheckQuestion } from '../../../../admission/dry-run/checks.ts'
import { CHECK_ANNOTATION, DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import { objectsAt, withMetadata } from '../../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from '../../../../json.ts'
import {
  labelsIn,
  matchesLabels,
  mergeSelectors,
  NAMESPACE_NAME_LABEL,
} from '../../../../policy/selector.ts'
import type { CompiledPolicy } from '../../../../policy/types.ts'
import { chooseLabels, type Namespace } from '../dry-run/namespaces.ts'
import { createDryRunPod, DRY_RUN_IMAGE } from '../dry-run/pod.ts'
import type { SampledPod } from './sampled-pod.ts'

/** A Pod that the functions are asked about. It is a running Pod or a test Pod. */
export type AskedPod = Pick<SampledPod, 'name' | 'namespace' | 'object' | 'images'> &
  Partial<SampledPod>

export function isRunning(pod: AskedPod): boolean {
  return pod.workload !== undefined
}

/**
 * Returns a test Pod that the policy and the cluster's webhooks select. It is in the first of these
 * namespaces that the policy selects, or else in a made-up one.
 */
export function createTestPod(
  { namespace: own, matchConstraints }: CompiledPolicy,
  namespaces: readonly Namespace[],
  { webhooks }: ClusterConfig,
): AskedPod {
  const { namespaceSelector = {}, objectSelector = {} } = matchConstraints
  const chosen = chooseLabels(namespaceSelector)
  const name = own ?? chosen[NAMESPACE_NAME_LABEL] ?? 'default'
  const namespace = namespaces.find(
    (each) => (own ?? each.name) === each.name && matchesLabels(namespaceSelector, each.labels),
  ) ?? { name, labels: { ...chosen, [NAMESPACE_NAME_LABEL]: name } }
  const labels = {
    app: DRY_RUN_POD,
    ...chooseLabels(mergeSelectors(objectSelector, webhooks?.objectSelector) ?? {}),
  }
  const object = withUsualFields(createDryRunPod(namespace.name, labels))
  return { name: `${namespace.name}/${DRY_RUN_POD}`, namespace, object, images: [DRY_RUN_IMAGE] }
}

/**
 * Adds the usual defaults, because policies count on them, and no API server fills them in for a
 * Pod that is only asked about.
 */
function withUsualFields(pod: JsonObject): JsonObject {
  const amounts = { cpu: '100m', memory: '128Mi' }
  const containers = objectsAt(pod, 'spec', 'containers').map((container) => ({
    ...container,
    imagePullPolicy: 'IfNotPresent',
    resources: { requests: amounts, limits: amounts },
  }))
  const spec = {
    containers,
    dnsPolicy: 'ClusterFirst',
    restartPolicy: 'Always',
    securityContext: {},
    serviceAccountName: 'default',
  }
  return { ...pod, spec }
}

/**
 * Returns the dry-run Pod that carries the question about another Pod. It has that Pod's labels and
 * images, so that it reaches the same webhooks, and it has nothing else that the API server could
 * refuse.
 */
export function createCheckPod(asked: AskedPod, namespace: string): JsonObject {
  const question: CheckQuestion = {
    pod: namespace === asked.namespace.name ? asked.object : withoutValues(asked.object),
    ...(asked.addedDigests?.length && { added: [...asked.addedDigests] }),
    namespaceLabels: asked.namespace.labels,
    keys: !isRunning(asked),
  }
  return withMetadata(createDryRunPod(namespace, labelsIn(asked.object), asked.images), {
    annotations: { [CHECK_ANNOTATION]: stringifyJson(question) },
  })
}

/**
 * Blanks environment values, commands and arguments. They may hold secrets, which the webhooks of
 * another namespace must not see.
 */
function withoutValues(object: JsonObject): JsonObject {
  const blank = (key: string, value: JsonValue): JsonValue => {
    if (Array.isArray(value)) return value.map((item) => blank(key, item))
    if (isJsonObject(value)) return withoutValues(value)
    return typeof value === 'string' && ['value', 'args', 'command'].includes(key) ? '' : value
  }
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, blank(key, value)]))
}
