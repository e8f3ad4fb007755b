import { objectAt, objectsAt, stringAt, stringsAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { DEFAULT_TIMEOUT_SECONDS } from '../../limits/review.ts'
import type { LabelSelector, ResourceRule } from '../../policy/types.ts'
import { readCriteria } from '../apiserver/match.ts'
import type { Term } from './platforms.ts'
import type { Webhook, WebhookCondition } from './types.ts'

/** The settings that decide which requests reach a webhook, and what happens if the call fails. */
export interface WebhookReach
  extends Pick<
    Webhook,
    'namespaceSelector' | 'objectSelector' | 'matchPolicy' | 'failurePolicy' | 'timeoutSeconds'
  > {
  rules: ResourceRule[]
  matchConditions: WebhookCondition[]
  isReinvoked: boolean
}

/** Reads a webhook with valid selectors, as an API server prints it or without its defaults. */
export function readReach(webhook: JsonObject): WebhookReach {
  const criteria = readCriteria(webhook, 'rules')
  return {
    rules: (criteria.rules ?? []).map((rule) => ({
      apiGroups: [...rule.apiGroups],
      apiVersions: [...rule.apiVersions],
      operations: [...rule.operations],
      resources: [...rule.resources],
      scope: rule.scope === 'Cluster' || rule.scope === 'Namespaced' ? rule.scope : '*',
    })),
    namespaceSelector: getSelector(webhook, 'namespaceSelector'),
    objectSelector: getSelector(webhook, 'objectSelector'),
    matchPolicy: criteria.isEquivalent ? 'Equivalent' : 'Exact',
    matchConditions: objectsAt(webhook, 'matchConditions').map((condition) => ({
      name: stringAt(condition, 'name'),
      expression: stringAt(condition, 'expression'),
    })),
    failurePolicy: stringAt(webhook, 'failurePolicy') === 'Ignore' ? 'Ignore' : 'Fail',
    timeoutSeconds: Number(webhook.timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS),
    isReinvoked: stringAt(webhook, 'reinvocationPolicy') === 'IfNeeded',
  }
}

function getSelector(webhook: JsonObject, field: string): LabelSelector {
  const selector = objectAt(webhook, field)
  const labels = Object.entries(objectAt(selector, 'matchLabels'))
  return {
    matchLabels: Object.fromEntries(labels.map(([key, value]) => [key, String(value)])),
    matchExpressions: objectsAt(selector, 'matchExpressions').map(readTerm),
  }
}

export function readTerm(term: JsonObject): Term {
  return {
    key: stringAt(term, 'key'),
    operator: OPERATORS.find((each) => each === term.operator) ?? 'In',
    values: stringsAt(term, 'values'),
  }
}

const OPERATORS = ['In', 'NotIn', 'Exists', 'DoesNotExist'] as const
