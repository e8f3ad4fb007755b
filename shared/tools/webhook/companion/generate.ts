import { compile } from '../../../cel/compile/compile.ts'
import { loadRegex } from '../../../cel/regex/load.ts'
import { PIN_ANNOTATION } from '../../../policy/pin-scope.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../../seal/annotation.ts'
import { NOT_MARKED } from '../../apiserver/verified-list.ts'
import { webhookEnvironment } from '../conditions.ts'
import { keepsDigestsOnly } from '../keep-digests.ts'
import { appliesMutations } from '../mutating.ts'
import { failedOpenName, withStaticSuffix } from '../names.ts'
import { NOT_API_SERVER } from '../own-requests.ts'
import { HAS_CONTROLLER, NOT_OWNED } from '../owned.ts'
import { hasUpdate, mainResources } from '../rules.ts'
import type {
  Webhook,
  WebhookConfiguration,
  WebhookNote,
  WebhookOptions,
  WebhookRule,
} from '../types.ts'
import { NOT_LISTED, NOT_THE_LIST } from '../verified-list/conditions.ts'
import { isTwin } from '../verified-list/twin.ts'
import { annotationGuard, findUncoveredUpdates } from './annotations.ts'
import { type CompanionBinding, type CompanionPolicy, withBinding } from './objects.ts'

/**
 * The policies and bindings that accompany the webhooks, with notes on their limits, and errors.
 */
export interface Companion {
  objects: readonly (CompanionPolicy | CompanionBinding)[]
  notes: readonly WebhookNote[]
  errors: readonly WebhookNote[]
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
export async function generateCompanionPolicies(
  mutating: WebhookConfiguration,
  options: WebhookOptions,
): Promise<Companion> {
  // The webhooks of MutatingPolicies write neither annotation, and a listed Pod needs none.
  const webhooks = mutating.webhooks.filter(
    (each) => !keepsDigestsOnly(each) && !appliesMutations(each) && !isTwin(each),
  )
  const updates = findUncoveredUpdates(webhooks)
  const guards = await Promise.all(updates.map((each) => annotationGuard(each, options)))
  const ignoring = webhooks.filter(({ failurePolicy }) => failurePolicy === 'Ignore')
  const warnings = await Promise.all(ignoring.map((webhook) => failedOpenWarning(webhook, options)))
  const objects = [...guards, ...warnings].flat()
  const notes: WebhookNote[] = []
  const path = 'companion policies'
  if (updates.length === 0) {
    const message = `no policy is needed to protect ${SEAL_ANNOTATION} and ${OUTCOMES_ANNOTATION}: mutate is called for every update that its policies match, and replaces both`
    notes.push({ path, message })
  }
  if (webhooks.some(mayLeaveOutUpdates)) {
    const message =
      'updates that are excluded by match conditions or object selectors can set both annotations; their values are ignored unless the seal is valid'
    notes.push({ path, message })
  }
  if (ignoring.length === 0) {
    notes.push({
      path,
      message: 'no mutating webhook fails open, so no policy is needed to report it',
    })
  }
  return { objects, notes, errors: await expressionErrors(objects, options) }
}

/**
 * True if a user can make an update bypass the webhook through its conditions or object selector.
 */
function mayLeaveOutUpdates({ rules, matchConditions = [], objectSelector }: Webhook): boolean {
  const isPartial =
    matchConditions.some(
      ({ name }) =>
        ![NOT_OWNED, NOT_API_SERVER, NOT_LISTED, NOT_MARKED, NOT_THE_LIST].includes(name),
    ) || Object.keys(objectSelector).length > 0
  return isPartial && rules.some(hasUpdate)
}

/** Compiles the generated expressions as the API server would, and returns the errors. */
async function expressionErrors(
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

const SEAL = `object.metadata.?annotations[?'${SEAL_ANNOTATION}']`

/** CEL: the object has outcomes, and its seal is well-formed or absent. */
const HAS_OUTCOMES =
  `object.metadata.?annotations[?'${OUTCOMES_ANNOTATION}'].hasValue() && (!${SEAL}.hasValue() || ` +
  `${SEAL}.value().matches('^v1[.][a-z0-9-]{1,32}[.][A-Za-z0-9_-]+[.][A-Za-z0-9_-]{43}$'))`

/**
 * CEL: objects that the mutate phase does not annotate. These are objects that predate it, as long
 * as no image changes, and workloads owned by a controller.
 */
const NEVER_ANNOTATED =
  `oldObject != null && !oldObject.metadata.?annotations[?'${OUTCOMES_ANNOTATION}'].hasValue() || ` +
  `request.kind.kind != 'Pod' && ${HAS_CONTROLLER}`

/** CEL: the object is a workload under `pin: pods`, so mutate adds no outcomes annotation to it. */
function needsNoOutcomes({ pin }: WebhookOptions): string {
  const chosen = `object.metadata.?annotations[?'${PIN_ANNOTATION}'].orValue('')`
  return `request.kind.kind != 'Pod' && ${chosen} ${pin === 'workloads' ? "== 'pods'" : "!= 'workloads'"}`
}

/** The policy and binding that warn of objects which a fail-open mutating webhook missed. */
async function failedOpenWarning(
  webhook: Webhook,
  options: WebhookOptions,
): Promise<(CompanionPolicy | CompanionBinding)[]> {
  const { name, matchPolicy, namespaceSelector, objectSelector } = webhook
  // A marked Pod goes to the webhook's twin, which can miss it too.
  const matchConditions = webhook.matchConditions?.filter((each) => each.name !== NOT_MARKED)
  const resourceRules = webhook.rules.flatMap((rule): WebhookRule[] => {
    const resources = mainResources(rule)
    return resources.length === 0 ? [] : [{ ...rule, resources }]
  })
  if (resourceRules.length === 0) return []
  const unsealed = options.onMissing === 'deny' ? [] : [needsNoOutcomes(options)]
  return withBinding(
    {
      name: withStaticSuffix(await failedOpenName(name), options),
      failurePolicy: 'Ignore',
      actions: ['Warn', 'Audit'],
      matchConstraints: { matchPolicy, namespaceSelector, objectSelector, resourceRules },
      ...(matchConditions === undefined ? {} : { matchConditions }),
      expression: [NEVER_ANNOTATED, HAS_OUTCOMES, ...unsealed].join(' || '),
      message:
        'no outcome of image verification: the mutate webhook did not answer and fails open, or no policy is about these images',
    },
    options,
  )
}
