import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { migratableKind } from '#shared/policy/document/foreign.ts'
import type { Origin } from '../notes.ts'
import { findBackgroundPolicy } from './left-behind.ts'

export const RULE_TYPES = [
  'verifyImages',
  'validate',
  'mutate',
  'generate',
  'cleanup',
  'other',
] as const

export type RuleType = (typeof RULE_TYPES)[number]

/**
 * A rule and the policies that were written for it. A policy that has no rules and needs Kyverno,
 * such as a CleanupPolicy, counts as one rule.
 */
export interface CountedRule {
  /** The `apiVersion` and `kind` of the policy. */
  apiVersion: string
  kind: string
  policy: string
  namespace?: string
  /** The name of the rule, which is empty for a policy without rules. */
  name: string
  type: RuleType
  /** `file:line` */
  source: string
  /** The names of the policies that were written for it. None if it is left behind. */
  policies: string[]
}

export function listWrittenRules(root: Origin): { rule: unknown; at: Origin }[] {
  const { value } = root.object
  const rules = migratableKind(value) === 'kyverno' ? valueAt(value, 'spec', 'rules') : undefined
  if (!Array.isArray(rules)) return []
  return rules.map((rule, index) => ({ rule, at: root.at('spec', 'rules', index) }))
}

/**
 * Returns a rule's type. Empty fields do not decide it, because a cluster stores empty objects for
 * the types that a rule does not have.
 */
export function getRuleType(rule: unknown): RuleType {
  // `validate.manifests` has attestors too, and must not be mistaken for `verifyImages`.
  const isOwn = valueAt(rule, 'verifyImages') !== undefined || isBlank(valueAt(rule, 'validate'))
  if (isOwn && verifiesImages(rule)) return 'verifyImages'
  const written = (['mutate', 'generate'] as const).find((type) => !isBlank(valueAt(rule, type)))
  return written ?? (isRecord(valueAt(rule, 'validate')) ? 'validate' : 'other')
}

function isBlank(value: unknown): boolean {
  return (
    value === undefined ||
    value === null ||
    (isRecord(value) && Object.values(value).every(isBlank))
  )
}

export function verifiesImages(rule: unknown): boolean {
  const list = valueAt(rule, 'verifyImages')
  // With a misspelt key the rule is read, so that the key is named.
  if (list === undefined) return /"(imageReferences|attestors)":/.test(JSON.stringify(rule))
  return !(Array.isArray(list) && list.length === 0)
}

/**
 * Lists every rule of the input with the policies that were written for it. `written` has each
 * policy's name and the place in the input that it was translated from.
 */
export function countRules(
  origins: readonly Origin[],
  written: readonly { name: string; origin: Origin }[],
): CountedRule[] {
  return origins.flatMap((root) => {
    const { value } = root.object
    const kind = textAt(value, 'kind') ?? ''
    const isNamespaced = /^(Policy$|CleanupPolicy$|Namespaced)/.test(kind)
    const namespace = isNamespaced && textAt(value, 'metadata', 'namespace')
    const count = (name: string, type: RuleType, at: Origin): CountedRule => ({
      apiVersion: textAt(value, 'apiVersion') ?? '',
      kind,
      policy: textAt(value, 'metadata', 'name') ?? '',
      ...(namespace && { namespace }),
      name,
      type,
      source: `${at.file}:${at.place.line}`,
      policies: written.filter(({ origin }) => at.contains(origin)).map((each) => each.name),
    })
    const background = findBackgroundPolicy(value)
    if (background) return [count('', background.type, root)]
    return listWrittenRules(root).map(({ rule, at }) =>
      count(textAt(rule, 'name') ?? '', getRuleType(rule), at),
    )
  })
}
