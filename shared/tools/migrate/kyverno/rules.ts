import { textAt, valueAt } from '#shared/json/fields.ts'
import { isRecord } from '#shared/json.ts'
import { migratableKind } from '#shared/policy/document/foreign.ts'
import type { Origin } from '../notes.ts'

export const RULE_TYPES = ['verifyImages', 'validate', 'mutate', 'generate', 'other'] as const

export type RuleType = (typeof RULE_TYPES)[number]

/** A rule of a ClusterPolicy or Policy, and what became of it. */
export interface CountedRule {
  policy: string
  namespace?: string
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

/** A cluster stores empty objects for the types that a rule does not have. */
export function getRuleType(rule: unknown): RuleType {
  // The signatures of manifests have attestors too.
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

/** Every rule of the input. `written` are the policies, each with the place that it was made from. */
export function countRules(
  origins: readonly Origin[],
  written: readonly { name: string; origin: Origin }[],
): CountedRule[] {
  return origins.flatMap((root) =>
    listWrittenRules(root).map(({ rule, at }) => {
      const metadata = (field: string) => textAt(root.object.value, 'metadata', field)
      const namespace = root.object.value.kind === 'Policy' && metadata('namespace')
      return {
        policy: metadata('name') ?? '',
        ...(namespace && { namespace }),
        name: textAt(rule, 'name') ?? '',
        type: getRuleType(rule),
        source: `${at.file}:${at.place.line}`,
        policies: written.filter(({ origin }) => at.contains(origin)).map(({ name }) => name),
      }
    }),
  )
}
