import { ruleMismatch } from '../../admission/rule.ts'
import { compareGroupVersions, compareLists } from '../../policy/compile/versions.ts'
import { isKnownNamespaced } from '../../policy/document/unmatchable.ts'
import { type CompiledPolicy, compareTexts, type ResourceRule } from '../../policy/types.ts'
import type { WebhookRule } from './types.ts'

/**
 * The webhook rules for these policies and variants. As in Kyverno, rules are deduplicated and
 * sorted by groups, versions, resources, operations and scope; so are the lists within them.
 * Webhooks have no `resourceNames` or `excludeResourceRules`, so the function applies those.
 */
export function toWebhookRules(policies: readonly CompiledPolicy[]): WebhookRule[] {
  const rules = policies.flatMap(({ namespace, matchConstraints }) =>
    matchConstraints.resourceRules
      .flatMap((rule) => (namespace === undefined ? [rule] : namespacedRules(rule)))
      .map(
        ({ scope = '*', ...rule }): WebhookRule => ({
          apiGroups: sorted(rule.apiGroups),
          apiVersions: sorted(rule.apiVersions),
          operations: sorted(rule.operations),
          resources: sorted(rule.resources),
          scope,
        }),
      ),
  )
  return distinctRules(rules)
}

/** The rules without duplicates, sorted by `compare`. The default is Kyverno's order. */
export function distinctRules(
  rules: readonly WebhookRule[],
  compare = compareRules,
): WebhookRule[] {
  const byText = new Map(rules.map((rule) => [JSON.stringify(rule), rule]))
  return [...byText.values()].sort(compare)
}

/** Restricts rules to CREATE and UPDATE, the only operations that store an object. */
export function mutatingRules(rules: readonly WebhookRule[]): WebhookRule[] {
  return distinctRules(
    rules.flatMap((rule) => {
      const operations = ['CREATE', 'UPDATE'].filter(
        (each) => rule.operations.includes(each) || rule.operations.includes('*'),
      )
      return operations.length === 0 ? [] : [{ ...rule, operations }]
    }),
  )
}

/**
 * Restricts a namespaced policy's rule to namespaced resources. A namespace selector does not
 * filter cluster-scoped objects, so a wildcard rule would make Nodes wait for the webhook.
 * Namespace objects stay in: they are selected by their own labels, so the policy sees its own.
 */
function namespacedRules(rule: ResourceRule): ResourceRule[] {
  const { scope = '*' } = rule
  if (scope === 'Cluster') return namespacesIn(rule)
  if (scope === 'Namespaced' || isKnownNamespaced(rule)) return [rule]
  const others = rule.resources.filter((entry) => entry.split('/')[0] !== 'namespaces')
  const bound: ResourceRule[] =
    others.length === 0 ? [] : [{ ...rule, resources: others, scope: 'Namespaced' }]
  return [...bound, ...namespacesIn(rule)]
}

/** The part of a rule that is about Namespaces. */
function namespacesIn(rule: ResourceRule): ResourceRule[] {
  const { apiGroups, apiVersions } = rule
  const isCore = apiGroups.some((group) => group === '' || group === '*')
  const isV1 = apiVersions.some((version) => version === 'v1' || version === '*')
  const resources = rule.resources.flatMap((entry) => {
    const [resource, ...subresource] = entry.split('/')
    const isNamespaces = resource === 'namespaces' || resource === '*'
    return isNamespaces ? [['namespaces', ...subresource].join('/')] : []
  })
  if (!isCore || !isV1 || resources.length === 0) return []
  return [{ ...rule, apiGroups: [''], apiVersions: ['v1'], resources }]
}

function sorted(items: readonly string[]): string[] {
  return [...new Set(items)].sort()
}

function compareRules(a: WebhookRule, b: WebhookRule): number {
  return (
    compareGroupVersions(a, b) ||
    compareLists(a.resources, b.resources) ||
    compareLists(a.operations, b.operations) ||
    compareTexts(a.scope, b.scope)
  )
}

/** A built-in resource in version v1. It is cluster-scoped unless it says otherwise. */
export interface Resource {
  group: string
  resource: string
  subresource?: string
  isNamespaced?: boolean
}

/** True if a rule matches the resource for one of these operations. */
export function matchesResource(
  rules: readonly ResourceRule[],
  resource: Resource,
  operations: readonly string[] = ['CREATE', 'UPDATE'],
): boolean {
  const target = { version: 'v1', subresource: '', isNamespaced: false, ...resource }
  return rules.some((rule) =>
    operations.some((operation) => ruleMismatch(rule, { ...target, operation }) === undefined),
  )
}

export function hasUpdate({ operations }: WebhookRule): boolean {
  return operations.includes('UPDATE') || operations.includes('*')
}

/** A rule's resources without subresources, which get no annotations. `pods/*` includes Pods. */
export function mainResources({ resources }: WebhookRule): string[] {
  const own = resources.flatMap((entry) => {
    const [resource = '', subresource] = entry.split('/')
    return subresource === undefined || subresource === '*' ? [resource] : []
  })
  return [...new Set(own)]
}
