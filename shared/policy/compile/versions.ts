import { ruleMismatch } from '../../admission/rule.ts'
import type { GroupVersionResource } from '../../admission/types.ts'
import {
  isAdmitted,
  listNamedResources,
  mayHaveBetas,
  mayNameCustom,
} from '../analysis/resource-rules.ts'
import { covers, isKnownNamespaced } from '../document/unmatchable.ts'
import { EQUIVALENT_RESOURCES, hasNames } from '../match.ts'
import {
  type CompiledPolicy,
  compareTexts,
  type MatchConstraints,
  type ResourceRule,
} from '../types.ts'

/** API groups that serve the same stored objects, and so are equivalent for `matchPolicy`. */
const COHABITING: ReadonlyMap<string, string> = new Map([
  ['', 'events.k8s.io'],
  ['events.k8s.io', ''],
])

/**
 * True if the API server may convert an object to another version or group for these policies,
 * because a rule names specific ones. Pods and their controllers are served in only one version.
 */
export function mayConvert(policies: readonly CompiledPolicy[]): boolean {
  return policies.some(
    ({ matchConstraints: { matchPolicy, resourceRules } }) =>
      matchPolicy !== 'Exact' && resourceRules.some(wantsVersion),
  )
}

/** True if the rule names a group or version of a resource that may be served in others too. */
export function wantsVersion(rule: ResourceRule): boolean {
  const isAny = rule.apiGroups.includes('*') && rule.apiVersions.includes('*')
  return !isAny && !isKnownNamespaced(rule)
}

/**
 * True if `policies` would miss requests when sharing a webhook with `others`. The API server
 * converts an object only if none of the webhook's rules matches it exactly. So a `v1` policy that
 * shares with a `v2` policy is sent `v2` objects, which it does not match.
 */
export function isShadowed(
  policies: readonly CompiledPolicy[],
  others: readonly CompiledPolicy[],
): boolean {
  return areShadowed(getRules(policies), getRules(others))
}

/** The same for rules. */
export function areShadowed(
  rules: readonly ResourceRule[],
  others: readonly ResourceRule[],
): boolean {
  return others.some(
    (other) =>
      !rules.some((rule) => covers(rule, other)) &&
      rules.some(
        (rule) =>
          wantsVersion(rule) && !coversGroupVersions(rule, other) && mayOverlap(rule, other),
      ),
  )
}

/**
 * The rules with `resourceNames` that would shadow another rule of their own policy for the objects
 * of other names. `counts` limits the rules that are looked at as the shadowed ones.
 */
export function listHidingRules(
  { matchPolicy, resourceRules }: MatchConstraints,
  counts: (rule: ResourceRule) => boolean = () => true,
): ResourceRule[] {
  if (matchPolicy === 'Exact') return []
  return resourceRules.filter(hasNames).filter((named) => {
    const { resourceNames: names = [], ...unnamed } = named
    const hasOtherNames = (rule: ResourceRule) =>
      !hasNames(rule) || rule.resourceNames?.some((name) => !names.includes(name))
    return (
      !resourceRules.some((rule) => covers(rule, unnamed)) &&
      resourceRules.some(
        (rule) => counts(rule) && hasOtherNames(rule) && mayConvertFrom(named, rule),
      )
    )
  })
}

/** True if a request that `other` matches as it is sent may match `rule` only once it is converted. */
function mayConvertFrom(other: ResourceRule, rule: ResourceRule): boolean {
  if (!hasAll(rule.apiVersions, other.apiVersions) && shareUnknownVersions(rule, other)) return true
  const differ = (all: readonly GroupVersionResource[], subresource: string) => {
    const matches = (each: ResourceRule, resource: GroupVersionResource) =>
      ruleMismatch(
        { ...each, operations: ['*'] },
        { ...resource, subresource, operation: '*', isNamespaced: true },
      ) === undefined
    return (
      all.some((each) => matches(rule, each)) &&
      all.some((each) => matches(other, each) && !matches(rule, each))
    )
  }
  return (
    overlap(rule.operations, other.operations) &&
    EQUIVALENT_RESOURCES.some((all) => differ(all, '') || differ(all, 'status'))
  )
}

/** True if both rules may be about a resource whose versions differ from cluster to cluster. */
export function shareUnknownVersions(rule: ResourceRule, other: ResourceRule): boolean {
  const share = (entry: string, otherEntry: string) => {
    const [own, others] = [
      listNamedResources(rule.apiGroups, entry),
      listNamedResources(other.apiGroups, otherEntry),
    ]
    return (
      (mayNameUnknown(rule, entry) && mayNameUnknown(other, otherEntry)) ||
      own.some((each) => mayHaveBetas(each) && isAdmitted(each) && others.includes(each))
    )
  }
  return (
    overlap(rule.operations, other.operations) &&
    overlap(rule.apiGroups, other.apiGroups) &&
    overlap([rule.scope ?? '*'], [other.scope ?? '*']) &&
    rule.resources.some((entry) =>
      other.resources.some((each) => resourcesOverlap(entry, each) && share(entry, each)),
    )
  )
}

/** Custom resources, and those that Kubernetes adds, are in groups whose name is a domain. */
function mayNameUnknown({ apiGroups }: ResourceRule, entry: string): boolean {
  return listNamedResources(apiGroups, entry).length > 0
    ? mayNameCustom(apiGroups, entry)
    : apiGroups.some((group) => group === '*' || group.includes('.'))
}

/** Orders rules as a webhook has them, as far as that decides to which version an object is converted. */
export function compareGroupVersions(a: ResourceRule, b: ResourceRule): number {
  return compareLists(a.apiGroups, b.apiGroups) || compareLists(a.apiVersions, b.apiVersions)
}

/**
 * Shorter lists first, then item by item, as in Kyverno: `batch [cronjobs]` sorts before
 * `batch [jobs]`.
 */
export function compareLists(a: readonly string[], b: readonly string[]): number {
  if (a.length !== b.length) return a.length - b.length
  const others = b.toSorted()
  for (const [index, item] of a.toSorted().entries()) {
    const order = compareTexts(item, others[index] ?? '')
    if (order !== 0) return order
  }
  return 0
}

/** The policies' rules without `resourceNames`, which webhooks do not support. */
function getRules(policies: readonly CompiledPolicy[]): ResourceRule[] {
  return policies.flatMap(({ matchConstraints }) =>
    matchConstraints.resourceRules.map(({ resourceNames: _, ...rule }) => rule),
  )
}

/** True if `rule` includes every group and version of `other`. */
function coversGroupVersions(rule: ResourceRule, other: ResourceRule): boolean {
  return hasAll(rule.apiGroups, other.apiGroups) && hasAll(rule.apiVersions, other.apiVersions)
}

export function hasAll(list: readonly string[], items: readonly string[]): boolean {
  return list.includes('*') || items.every((item) => list.includes(item))
}

/** True if both rules may match the same object, possibly in different versions. */
function mayOverlap(rule: ResourceRule, other: ResourceRule): boolean {
  return (
    overlap(rule.operations, other.operations) &&
    groupsOverlap(rule.apiGroups, other.apiGroups) &&
    rule.resources.some((entry) => other.resources.some((each) => resourcesOverlap(entry, each)))
  )
}

/** True if the two lists of API groups may share a resource. */
export function groupsOverlap(groups: readonly string[], others: readonly string[]): boolean {
  const cohabiting = others.flatMap((group) => COHABITING.get(group) ?? [])
  return overlap(groups, others) || overlap(groups, cohabiting)
}

function overlap(list: readonly string[], items: readonly string[]): boolean {
  return list.includes('*') || items.includes('*') || items.some((item) => list.includes(item))
}

function resourcesOverlap(entry: string, other: string): boolean {
  const [resource = '', subresource = ''] = entry.split('/')
  const [otherResource = '', otherSubresource = ''] = other.split('/')
  return overlap([resource], [otherResource]) && overlap([subresource], [otherSubresource])
}
