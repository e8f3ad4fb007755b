import { isRecord } from '#shared/json.ts'
import type { LabelSelector, MatchConstraints, ResourceRule } from '#shared/policy/types.ts'
import { among, type ShapeGuard } from './guards.ts'

/** One guard per field, so that adding a field to `T` without a guard is a type error. */
type Members<T> = Readonly<Record<keyof T, ShapeGuard>>

const isText: ShapeGuard = (value) => typeof value === 'string'
const listOf =
  (check: ShapeGuard): ShapeGuard =>
  (value) =>
    Array.isArray(value) && value.every(check)
const optional =
  (check: ShapeGuard): ShapeGuard =>
  (value) =>
    value === undefined || check(value)

/** An object with only these fields. An unknown one might change the policy's scope. */
function objectOf<T>(members: Members<T>): ShapeGuard {
  const checks = new Map<string, ShapeGuard>(Object.entries(members))
  return (value) => {
    if (!isRecord(value)) return false
    const own = new Map<string, unknown>(Object.entries(value))
    return (
      [...own.keys()].every((name) => checks.has(name)) &&
      [...checks].every(([name, check]) => check(own.get(name)))
    )
  }
}

const isLabels: ShapeGuard = (value) => isRecord(value) && Object.values(value).every(isText)

const isRequirement = objectOf<NonNullable<LabelSelector['matchExpressions']>[number]>({
  key: isText,
  operator: among('In', 'NotIn', 'Exists', 'DoesNotExist'),
  values: optional(listOf(isText)),
})

const isSelector = objectOf<LabelSelector>({
  matchLabels: optional(isLabels),
  matchExpressions: optional(listOf(isRequirement)),
})

const isRule = objectOf<ResourceRule>({
  apiGroups: listOf(isText),
  apiVersions: listOf(isText),
  operations: listOf(isText),
  resources: listOf(isText),
  resourceNames: optional(listOf(isText)),
  scope: optional(among('Cluster', 'Namespaced', '*')),
})

/** True for well-formed compiled constraints. Nothing else checks them before the first request. */
export const isConstraints: ShapeGuard = objectOf<MatchConstraints>({
  resourceRules: listOf(isRule),
  excludeResourceRules: listOf(isRule),
  matchPolicy: optional(among('Exact', 'Equivalent')),
  objectSelector: optional(isSelector),
  namespaceSelector: optional(isSelector),
})
