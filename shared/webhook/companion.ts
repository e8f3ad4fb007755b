import { sha256, toHex, utf8 } from '../bytes.ts'
import { compile } from '../cel/compile/compile.ts'
import { loadRegex } from '../cel/regex/load.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../outcome/annotation.ts'
import { compareTexts, type LabelSelector } from '../policy/types.ts'
import { webhookEnvironment } from './conditions.ts'
import { keepsDigestsOnly } from './keep-digests.ts'
import { HAS_CONTROLLER, NOT_OWNED } from './owned.ts'
import { mergeSelectors } from './selectors.ts'
import type {
  Webhook,
  WebhookCondition,
  WebhookConfiguration,
  WebhookNote,
  WebhookOptions,
  WebhookRule,
} from './types.ts'
import { STATIC_SUFFIX } from './validate.ts'
import { meetGroups } from './versions.ts'

/** A ValidatingAdmissionPolicy. */
export interface CompanionPolicy {
  apiVersion: 'admissionregistration.k8s.io/v1'
  kind: 'ValidatingAdmissionPolicy'
  metadata: { name: string; labels: Record<string, string> }
  spec: {
    failurePolicy: 'Fail' | 'Ignore'
    matchConstraints: {
      matchPolicy: 'Exact' | 'Equivalent'
      namespaceSelector: LabelSelector
      objectSelector: LabelSelector
      resourceRules: WebhookRule[]
    }
    matchConditions?: WebhookCondition[]
    validations: { expression: string; message: string }[]
  }
}

/** A ValidatingAdmissionPolicyBinding. */
export interface CompanionBinding {
  apiVersion: 'admissionregistration.k8s.io/v1'
  kind: 'ValidatingAdmissionPolicyBinding'
  metadata: { name: string; labels: Record<string, string> }
  spec: { policyName: string; validationActions: ('Deny' | 'Warn' | 'Audit')[] }
}

/**
 * The policies and bindings that accompany the webhooks, with notes on their limits, and faults.
 */
export interface Companion {
  objects: readonly (CompanionPolicy | CompanionBinding)[]
  notes: readonly WebhookNote[]
  faults: readonly WebhookNote[]
}

/**
 * Generates ValidatingAdmissionPolicies that guard the seal and outcomes annotations inside the API
 * server. They run after all mutating webhooks and have no key, so they cannot distinguish the
 * mutate phase's annotations from a user's. What they can do depends on when mutate is called:
 *
 * - Always: it replaces or removes both annotations, so there is nothing to forbid.
 * - For some updates, because of match conditions: both are still replaced before they are trusted.
 *   A policy cannot determine who wrote them, since pinning an image may turn an update that
 *   matched the conditions into one that does not.
 * - On CREATE but never on UPDATE: an update that changes them is denied, in the namespaces that
 *   the webhook selects. Removal is allowed. So are writes by the cluster's controllers, which copy
 *   a Deployment's annotations to its ReplicaSets, and by rollbacks, which copy them back.
 * - Failing open: an object without outcomes was either missed or matches no policy, and gets a
 *   warning and an audit annotation. Forged outcomes pass here, but the validate phase trusts only
 *   the seal.
 *
 * Validating webhooks run after these policies. When one fails open, the API server records that in
 * its own `failed-open.` audit annotation.
 */
export async function companionPolicies(
  mutating: WebhookConfiguration,
  options: WebhookOptions,
): Promise<Companion> {
  const webhooks = mutating.webhooks.filter((each) => !keepsDigestsOnly(each))
  const updates = notUpdated(webhooks)
  const forbidding = await Promise.all(updates.map((each) => writing(each, options)))
  const ignoring = webhooks.filter(({ failurePolicy }) => failurePolicy === 'Ignore')
  const showing = await Promise.all(ignoring.map((webhook) => failedOpen(webhook, options)))
  const objects = [...forbidding, ...showing].flat()
  const notes: WebhookNote[] = []
  const path = 'companion policies'
  if (updates.length === 0) {
    const message = `nothing has to keep users from writing ${SEAL_ANNOTATION} and ${OUTCOMES_ANNOTATION}: the mutate phase is called for updates of all that its policies are about, and replaces both`
    notes.push({ path, message })
  }
  if (webhooks.some(mayLeaveOutUpdates)) {
    const message =
      'updates that match conditions or object selectors leave out can write both annotations, and no policy can tell who did: what they say never counts unless the seal opens'
    notes.push({ path, message })
  }
  if (ignoring.length === 0) {
    notes.push({
      path,
      message: 'no mutating webhook fails open, so that there is nothing to show',
    })
  }
  return { objects, notes, faults: await expressionFaults(objects, options) }
}

/** UPDATE rules that no mutating webhook covers, for one namespace selector. */
interface NotUpdated {
  namespaceSelector: LabelSelector
  rules: WebhookRule[]
}

/** Resources that reach the mutate phase on CREATE but never on UPDATE, by namespace selector. */
function notUpdated(webhooks: readonly Webhook[]): NotUpdated[] {
  const updated = webhooks.flatMap(({ rules }) => rules.filter(hasUpdate))
  const found = new Map<string, NotUpdated>()
  for (const { namespaceSelector, rules } of webhooks) {
    const left = rules.flatMap((rule) => leftAlone(rule, updated))
    if (left.length === 0) continue
    const key = JSON.stringify(namespaceSelector)
    const others = found.get(key)?.rules ?? []
    found.set(key, { namespaceSelector, rules: eachOnce([...others, ...left]) })
  }
  return [...found].sort(([a], [b]) => compareTexts(a, b)).map(([, each]) => each)
}

function leftAlone(rule: WebhookRule, updated: readonly WebhookRule[]): WebhookRule[] {
  if (hasUpdate(rule) || !rule.operations.includes('CREATE')) return []
  const resources = ownResources(rule).filter(
    (resource) => !updated.some((other) => mayCover(other, rule, resource)),
  )
  return resources.length === 0 ? [] : [{ ...rule, operations: ['UPDATE'], resources }]
}

function eachOnce(rules: readonly WebhookRule[]): WebhookRule[] {
  const byText = new Map(rules.map((rule) => [JSON.stringify(rule), rule]))
  return [...byText].sort(([a], [b]) => compareTexts(a, b)).map(([, rule]) => rule)
}

/**
 * True if a user can make an update bypass the webhook through its conditions or object selector.
 */
function mayLeaveOutUpdates({ rules, matchConditions = [], objectSelector }: Webhook): boolean {
  const isPartial =
    matchConditions.some(({ name }) => name !== NOT_OWNED) || Object.keys(objectSelector).length > 0
  return isPartial && rules.some(hasUpdate)
}

function hasUpdate({ operations }: WebhookRule): boolean {
  return operations.includes('UPDATE') || operations.includes('*')
}

/** A rule's resources without subresources, which get no annotations. `pods/*` includes Pods. */
function ownResources({ resources }: WebhookRule): string[] {
  const own = resources.flatMap((entry) => {
    const [resource = '', subresource] = entry.split('/')
    return subresource === undefined || subresource === '*' ? [resource] : []
  })
  return [...new Set(own)]
}

/** True if `other` may match the resource. Versions are ignored: the API server converts them. */
function mayCover(other: WebhookRule, { apiGroups }: WebhookRule, resource: string): boolean {
  return (
    meetGroups(other.apiGroups, apiGroups) &&
    ownResources(other).some((each) => each === resource || each === '*' || resource === '*')
  )
}

const KEYS = `['${SEAL_ANNOTATION}', '${OUTCOMES_ANNOTATION}']`

const UNCHANGED =
  `${KEYS}.all(key, object.metadata.?annotations[?key].orValue('') in ` +
  `['', oldObject.metadata.?annotations[?key].orValue('')])`

/** The garbage collector, the Deployment controller and kubelets update users' objects. */
const NOT_BY_CONTROLLERS: WebhookCondition = {
  name: 'not-by-controllers',
  expression:
    "request.userInfo.username != 'system:kube-controller-manager' && " +
    "!request.userInfo.?groups.orValue([]).exists(group, group in ['system:nodes', 'system:serviceaccounts:kube-system'])",
}

/**
 * `kubectl rollout undo` copies the old ReplicaSet's annotations to the Deployment along with its
 * template. A Deployment kind in another API group may have no template.
 */
const NO_ROLLBACK: WebhookCondition = {
  name: 'no-rollback',
  expression:
    "request.kind.group != 'apps' || request.kind.kind != 'Deployment' || object.spec.template == oldObject.spec.template",
}

async function writing(
  { namespaceSelector, rules }: NotUpdated,
  options: WebhookOptions,
): Promise<(CompanionPolicy | CompanionBinding)[]> {
  return withBinding(
    {
      name: nameOf(await writingName(namespaceSelector, options), options),
      failurePolicy: 'Fail',
      actions: ['Deny'],
      matchConstraints: {
        matchPolicy: 'Equivalent',
        namespaceSelector,
        objectSelector: {},
        resourceRules: rules,
      },
      matchConditions: [NOT_BY_CONTROLLERS, NO_ROLLBACK],
      expression: UNCHANGED,
      message: `${SEAL_ANNOTATION} and ${OUTCOMES_ANNOTATION} are written by image verification alone; they may be removed`,
    },
    options,
  )
}

/** The name includes a hash of the selector unless that is the cluster-wide one. */
async function writingName(
  namespaceSelector: LabelSelector,
  options: WebhookOptions,
): Promise<string> {
  const own = JSON.stringify(namespaceSelector)
  const whole = mergeSelectors(undefined, options.namespaceSelector) ?? {}
  if (own === JSON.stringify(whole)) return 'annotations.countersign.dev'
  return `annotations-${toHex(await sha256(utf8(own))).slice(0, 8)}.countersign.dev`
}

const SEAL = `object.metadata.?annotations[?'${SEAL_ANNOTATION}']`

/** CEL: the object has outcomes, and its seal is well-formed or absent. */
const SEEN =
  `object.metadata.?annotations[?'${OUTCOMES_ANNOTATION}'].hasValue() && (!${SEAL}.hasValue() || ` +
  `${SEAL}.value().matches('^v1[.][a-z0-9-]{1,32}[.][A-Za-z0-9_-]+[.][A-Za-z0-9_-]{43}$'))`

/**
 * CEL: objects that the mutate phase does not annotate. These are objects that predate it, as long
 * as no image changes, and workloads owned by a controller.
 */
const LEFT_ALONE =
  `oldObject != null && !oldObject.metadata.?annotations[?'${OUTCOMES_ANNOTATION}'].hasValue() || ` +
  `request.kind.kind != 'Pod' && ${HAS_CONTROLLER}`

async function failedOpen(
  webhook: Webhook,
  options: WebhookOptions,
): Promise<(CompanionPolicy | CompanionBinding)[]> {
  const { name, matchPolicy, namespaceSelector, objectSelector, matchConditions } = webhook
  const resourceRules = webhook.rules.flatMap((rule): WebhookRule[] => {
    const resources = ownResources(rule)
    return resources.length === 0 ? [] : [{ ...rule, resources }]
  })
  if (resourceRules.length === 0) return []
  return withBinding(
    {
      name: nameOf(await shortName(`failed-open.${name}`), options),
      failurePolicy: 'Ignore',
      actions: ['Warn', 'Audit'],
      matchConstraints: { matchPolicy, namespaceSelector, objectSelector, resourceRules },
      ...(matchConditions === undefined ? {} : { matchConditions }),
      expression: `${LEFT_ALONE} || ${SEEN}`,
      message:
        'no outcome of image verification: the mutate webhook did not answer and fails open, or no policy is about these images',
    },
    options,
  )
}

interface Described {
  name: string
  failurePolicy: 'Fail' | 'Ignore'
  actions: CompanionBinding['spec']['validationActions']
  matchConstraints: CompanionPolicy['spec']['matchConstraints']
  matchConditions?: WebhookCondition[]
  expression: string
  message: string
}

function withBinding(
  {
    name,
    failurePolicy,
    actions,
    matchConstraints,
    matchConditions,
    expression,
    message,
  }: Described,
  { labels = {} }: WebhookOptions,
): (CompanionPolicy | CompanionBinding)[] {
  const apiVersion = 'admissionregistration.k8s.io/v1'
  const metadata = { name, labels: { ...labels } }
  return [
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicy',
      metadata,
      spec: {
        failurePolicy,
        matchConstraints,
        ...(matchConditions === undefined ? {} : { matchConditions }),
        validations: [{ expression, message }],
      },
    },
    {
      apiVersion,
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name, labels: { ...labels } },
      spec: { policyName: name, validationActions: actions },
    },
  ]
}

function nameOf(name: string, { isStatic }: WebhookOptions): string {
  return isStatic ? `${name}${STATIC_SUFFIX}` : name
}

/** Replaces the name with a hash if adding the static suffix would make it too long. */
async function shortName(name: string): Promise<string> {
  const room = 253 - STATIC_SUFFIX.length
  if (name.length <= room) return name
  const hash = toHex(await sha256(utf8(name))).slice(0, 16)
  return `failed-open-${hash}.countersign.dev`
}

/** Compiles the generated expressions as the API server would, and returns the errors. */
async function expressionFaults(
  objects: Companion['objects'],
  { minor }: WebhookOptions,
): Promise<WebhookNote[]> {
  const environment = webhookEnvironment(minor, await loadRegex())
  return objects.flatMap((object) => {
    if (object.kind !== 'ValidatingAdmissionPolicy') return []
    const { validations, matchConditions = [] } = object.spec
    return [...matchConditions, ...validations].flatMap(({ expression }) => {
      const compiled = compile(expression, environment, { allowedTypes: ['bool'] })
      if (compiled.ok) return []
      const said = compiled.issues.map(({ message }) => message).join('; ')
      return [{ path: `ValidatingAdmissionPolicy ${object.metadata.name}`, message: said }]
    })
  })
}
