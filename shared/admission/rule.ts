import type { GroupVersionResource } from './types.ts'

/** `RuleWithOperations` of admissionregistration. */
export interface AdmissionRule {
  apiGroups: readonly string[]
  apiVersions: readonly string[]
  operations: readonly string[]
  resources: readonly string[]
  scope?: string
}

/** What a rule is compared with. */
export interface RuleTarget extends GroupVersionResource {
  operation: string
  /** Empty for the resource itself. */
  subresource: string
  isNamespaced: boolean
}

/** The first field of a rule that does not cover the target, or undefined if the rule matches. */
export function ruleMismatch(
  rule: AdmissionRule,
  target: RuleTarget,
): keyof AdmissionRule | undefined {
  if (!rule.resources.some((entry) => coversResource(entry, target))) return 'resources'
  if (!hasOrAll(rule.apiGroups, target.group)) return 'apiGroups'
  if (!hasOrAll(rule.apiVersions, target.version)) return 'apiVersions'
  if (!hasOrAll(rule.operations, target.operation)) return 'operations'
  return rule.scope === (target.isNamespaced ? 'Cluster' : 'Namespaced') ? 'scope' : undefined
}

/** True when a rule's list has the value or `*`. */
function hasOrAll(entries: readonly string[], value: string): boolean {
  return entries.includes('*') || entries.includes(value)
}

/** `pods` excludes subresources and `pods/*` includes them. The same holds with `*` for `pods`. */
function coversResource(entry: string, target: RuleTarget): boolean {
  const slash = entry.indexOf('/')
  const resource = slash < 0 ? entry : entry.slice(0, slash)
  const subresource = slash < 0 ? '' : entry.slice(slash + 1)
  return (
    (resource === '*' || resource === target.resource) &&
    (subresource === '*' || subresource === target.subresource)
  )
}
