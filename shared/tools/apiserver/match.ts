import { type AdmissionRule, ruleMismatch } from '../../admission/rule.ts'
import { objectAt, objectsAt, stringAt, stringsAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import {
  asksLabels,
  type Labels,
  labelsIn,
  matchesLabels,
  NAMESPACE_NAME_LABEL,
  onlyName,
  selectsAll,
} from '../../policy/selector.ts'
import type { LabelSelector } from '../../policy/types.ts'
import type { ServedResource } from './catalog.ts'
import type { ChainContext, RequestAttributes } from './context.ts'
import { notFound, resourceText } from './status.ts'
import type { TraceStep } from './trace.ts'

type NamedRule = AdmissionRule & { resourceNames: readonly string[] }

/** What selects the requests of a webhook, a policy or a binding. */
export interface MatchCriteria {
  /** Undefined matches every resource, as a binding without rules does. */
  rules: readonly NamedRule[] | undefined
  excluded: readonly NamedRule[]
  isEquivalent: boolean
  namespaceSelector: LabelSelector
  objectSelector: LabelSelector
}

/** `resource` is the version that the rule names, which is not always the request's. */
export type RequestMatch =
  { isMatch: true; resource: ServedResource } | ({ isMatch: false } & Unmatched)

export type Unmatched = Pick<TraceStep, 'reason' | 'mismatch'>

export const NAMESPACES = { group: '', resource: 'namespaces' }

/** Reads a validated webhook (`rules`), or `matchConstraints` or `matchResources` (`resourceRules`). */
export function readCriteria(holder: JsonObject, field: 'rules' | 'resourceRules'): MatchCriteria {
  const rules = objectsAt(holder, field).map(getRule)
  return {
    rules: field === 'resourceRules' && rules.length === 0 ? undefined : rules,
    excluded: objectsAt(holder, 'excludeResourceRules').map(getRule),
    isEquivalent: stringAt(holder, 'matchPolicy') !== 'Exact',
    namespaceSelector: objectAt(holder, 'namespaceSelector'),
    objectSelector: objectAt(holder, 'objectSelector'),
  }
}

function getRule(rule: JsonObject): NamedRule {
  return {
    apiGroups: stringsAt(rule, 'apiGroups'),
    apiVersions: stringsAt(rule, 'apiVersions'),
    operations: stringsAt(rule, 'operations'),
    resources: stringsAt(rule, 'resources'),
    resourceNames: stringsAt(rule, 'resourceNames'),
    scope: stringAt(rule, 'scope'),
  }
}

/** Throws 404 if everything else matches and the selector needs a namespace that does not exist. */
export function matchRequest(
  criteria: MatchCriteria,
  request: RequestAttributes,
  context: ChainContext,
): RequestMatch {
  const { rules, excluded, isEquivalent } = criteria
  const others = context.cluster.catalog.equivalents(request.resource)
  const find = (list: readonly NamedRule[]) => matchedBy(list, request, isEquivalent ? others : [])
  const resource = rules === undefined ? request.resource : find(rules)
  if (resource === undefined) {
    return { isMatch: false, ...whyNoRule(rules ?? [], request, others) }
  }
  if (find(excluded)) return { isMatch: false, reason: 'excludeResourceRules cover the request' }
  const reason = objectMismatch(criteria.objectSelector, request)
  if (reason !== undefined) return { isMatch: false, reason }
  const unmatched = namespaceMismatch(criteria.namespaceSelector, request, context)
  return unmatched === undefined ? { isMatch: true, resource } : { isMatch: false, ...unmatched }
}

/** An exact match in any rule comes before any conversion. */
function matchedBy(
  rules: readonly NamedRule[],
  request: RequestAttributes,
  others: readonly ServedResource[],
): ServedResource | undefined {
  if (rules.some((rule) => !getMismatch(rule, request, request.resource))) return request.resource
  for (const rule of rules) {
    const found = others.find((other) => !getMismatch(rule, request, other))
    if (found !== undefined) return found
  }
  return undefined
}

function getMismatch(
  rule: NamedRule,
  { operation, name }: RequestAttributes,
  { gvr, subresource, isNamespaced }: ServedResource,
): keyof NamedRule | undefined {
  const isNamed = rule.resourceNames.length === 0 || rule.resourceNames.includes(name)
  const { group, version, resource } = gvr
  const field = ruleMismatch(rule, {
    group,
    version,
    resource,
    subresource,
    isNamespaced,
    operation,
  })
  return field ?? (isNamed ? undefined : 'resourceNames')
}

function whyNoRule(
  rules: readonly NamedRule[],
  request: RequestAttributes,
  others: readonly ServedResource[],
): Unmatched {
  const { gvr, subresource } = request.resource
  const none = `no rule covers ${request.operation} ${resourceText(gvr, subresource)}`
  if (matchedBy(rules, request, others))
    return { reason: `${none} in ${gvr.version}, and matchPolicy is Exact` }
  for (const [index, rule] of rules.entries()) {
    const field = getMismatch(rule, request, request.resource)
    if (field === undefined || field === 'resources') continue
    return { reason: `${none}: rule ${index} has ${field} ${JSON.stringify(rule[field])}` }
  }
  return { reason: none, mismatch: { kind: 'resource' } }
}

/** The new or the old object has to match. The options of a CONNECT have no metadata, and never do. */
function objectMismatch(selector: LabelSelector, request: RequestAttributes): string | undefined {
  if (selectsAll(selector)) return undefined
  if (request.operation === 'CONNECT') return 'an objectSelector never matches a CONNECT'
  let first: string | undefined
  for (const object of [request.object, request.oldObject]) {
    if (object === null) continue
    const unmet = unmetTerm(selector, labelsIn(object), 'the object')
    if (unmet === undefined) return undefined
    first ??= unmet.text
  }
  return `objectSelector needs ${first}`
}

function namespaceMismatch(
  selector: LabelSelector,
  { resource, namespace: name, object }: RequestAttributes,
  context: ChainContext,
): Unmatched | undefined {
  const isNamespace = resource.gvr.resource === NAMESPACES.resource
  if (selectsAll(selector) || (name === '' && !isNamespace)) return undefined
  if (!context.cluster.isComplete && !isNamespace) {
    // Terms that the namespace's name decides need no assumption about its other labels.
    const unmet = unmetTerm(
      onlyName(selector),
      { [NAMESPACE_NAME_LABEL]: name },
      `namespace ${name}`,
    )
    if (unmet || !asksLabels(selector))
      return (
        unmet && {
          reason: `namespaceSelector needs ${unmet.text}`,
          mismatch: { kind: 'namespace' },
        }
      )
  }
  const written = isNamespace && resource.subresource === '' ? object : null
  const namespace = written ?? context.namespace(name)
  if (namespace === undefined) throw notFound(NAMESPACES, name)
  const unmet = unmetTerm(selector, labelsIn(namespace), `namespace ${name}`)
  if (unmet === undefined) return undefined
  const reason = `namespaceSelector needs ${unmet.text}`
  const { isComplete, get } = context.cluster
  const isAssumed = written === null && !isComplete && get(NAMESPACES, '', name) === undefined
  if (!isAssumed || unmet.hasLabel) return { reason, mismatch: { kind: 'namespace' } }
  const needs = `namespaceSelector needs ${unmet.needed}`
  return { reason, mismatch: { kind: 'assumed-namespace', needs } }
}

/** Returns the first term that does not match, and the label's actual value. */
function unmetTerm(
  selector: LabelSelector,
  labels: Labels,
  holder: string,
): { text: string; needed: string; hasLabel: boolean } | undefined {
  const equalities = Object.entries(selector.matchLabels ?? {}).map(([key, value]) => ({
    key,
    operator: 'In' as const,
    values: [value],
  }))
  const terms = [...equalities, ...(selector.matchExpressions ?? [])]
  const term = terms.find((each) => !matchesLabels({ matchExpressions: [each] }, labels))
  if (term === undefined) return undefined
  const { key, operator, values = [] } = term
  const needed = {
    In: values.length === 1 ? `${key}=${values[0]}` : `${key} in (${values.join(', ')})`,
    NotIn: `${key} notin (${values.join(', ')})`,
    Exists: `a label ${key}`,
    DoesNotExist: `no label ${key}`,
  }[operator]
  const hasLabel = Object.hasOwn(labels, key)
  const found = hasLabel ? `${key}=${labels[key]}` : 'no such label'
  return { text: `${needed}, and ${holder} has ${found}`, needed, hasLabel }
}
