import { groupsOverlap } from '../../../policy/compile/versions.ts'
import { compareTexts, type LabelSelector } from '../../../policy/types.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../../seal/annotation.ts'
import { annotationGuardName, withStaticSuffix } from '../names.ts'
import { distinctRules, hasUpdate, mainResources } from '../rules.ts'
import type { Webhook, WebhookCondition, WebhookOptions, WebhookRule } from '../types.ts'
import { type CompanionBinding, type CompanionPolicy, withBinding } from './objects.ts'

/** UPDATE rules that no mutating webhook covers, for one namespace selector. */
interface UncoveredUpdates {
  namespaceSelector: LabelSelector
  rules: WebhookRule[]
}

/** Resources that reach the mutate phase on CREATE but never on UPDATE, by namespace selector. */
export function findUncoveredUpdates(webhooks: readonly Webhook[]): UncoveredUpdates[] {
  const updated = webhooks.flatMap(({ rules }) => rules.filter(hasUpdate))
  const found = new Map<string, UncoveredUpdates>()
  for (const { namespaceSelector, rules } of webhooks) {
    const left = rules.flatMap((rule) => uncoveredRules(rule, updated))
    if (left.length === 0) continue
    const key = JSON.stringify(namespaceSelector)
    const others = found.get(key)?.rules ?? []
    found.set(key, { namespaceSelector, rules: distinctRules([...others, ...left], compareAsJson) })
  }
  return [...found].sort(([a], [b]) => compareTexts(a, b)).map(([, each]) => each)
}

function uncoveredRules(rule: WebhookRule, updated: readonly WebhookRule[]): WebhookRule[] {
  if (hasUpdate(rule) || !rule.operations.includes('CREATE')) return []
  const resources = mainResources(rule).filter(
    (resource) => !updated.some((other) => mayCover(other, rule, resource)),
  )
  return resources.length === 0 ? [] : [{ ...rule, operations: ['UPDATE'], resources }]
}

function compareAsJson(a: WebhookRule, b: WebhookRule): number {
  return compareTexts(JSON.stringify(a), JSON.stringify(b))
}

/** True if `other` may match the resource. Versions are ignored: the API server converts them. */
function mayCover(other: WebhookRule, { apiGroups }: WebhookRule, resource: string): boolean {
  return (
    groupsOverlap(other.apiGroups, apiGroups) &&
    mainResources(other).some((each) => each === resource || each === '*' || resource === '*')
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

/** The policy and binding that deny changes to the seal and outcomes in these updates. */
export async function annotationGuard(
  { namespaceSelector, rules }: UncoveredUpdates,
  options: WebhookOptions,
): Promise<(CompanionPolicy | CompanionBinding)[]> {
  return withBinding(
    {
      name: withStaticSuffix(await annotationGuardName(namespaceSelector, options), options),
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
