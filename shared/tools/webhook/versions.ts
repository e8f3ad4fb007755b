import { covers, isKnownNamespaced } from '../../policy/document/unmatchable.ts'
import type { CompiledPolicy, ResourceRule } from '../../policy/types.ts'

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

function hasAll(list: readonly string[], items: readonly string[]): boolean {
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
