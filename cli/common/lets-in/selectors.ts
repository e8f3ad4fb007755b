import type { Selectors } from '#shared/deployment/snapshot/policy.ts'
import type { LabelSelector } from '#shared/policy/types.ts'
import { without } from './difference.ts'

type Term = Required<NonNullable<LabelSelector['matchExpressions']>[number]>

export interface SelectorChange {
  /** It may leave out what it selected before. */
  isNarrower: boolean
  /** It may select what it left out before. */
  isWider: boolean
  /** Such as `namespaces with env in (prod) (before: all namespaces)`. */
  text: string
}

const NOUNS = [
  ['namespaceSelector', 'namespaces'],
  ['objectSelector', 'objects'],
] as const

/** Lists the selectors that may select something else than before. */
export function compareSelectors(before: Selectors, after: Selectors): SelectorChange[] {
  return NOUNS.flatMap(([member, noun]) => {
    const [old, next] = [listTerms(before[member]), listTerms(after[member])]
    const [isNarrower, isWider] = [!implies(old, next), !implies(next, old)]
    const text = `${describe(next, noun)} (before: ${describe(old, noun)})`
    return isNarrower || isWider ? { isNarrower, isWider, text } : []
  })
}

function listTerms({ matchLabels = {}, matchExpressions = [] }: LabelSelector): Term[] {
  return [
    ...Object.entries(matchLabels).map(
      ([key, value]): Term => ({ key, operator: 'In', values: [value] }),
    ),
    ...matchExpressions.map(({ key, operator, values = [] }) => ({ key, operator, values })),
  ]
}

/** True if labels that satisfy `given` plainly satisfy `wanted`. */
function implies(given: readonly Term[], wanted: readonly Term[]): boolean {
  return wanted.every(({ key, operator, values }) =>
    given.some((each) => {
      const [few, many] = operator === 'In' ? [each.values, values] : [values, each.values]
      return each.key === key && each.operator === operator && without(few, many).length === 0
    }),
  )
}

/** Writes the terms as `kubectl --selector` takes them. */
function describe(terms: readonly Term[], noun: string): string {
  const texts = terms.map(({ key, operator, values }) => {
    if (operator === 'Exists') return key
    if (operator === 'DoesNotExist') return `!${key}`
    return `${key} ${operator.toLowerCase()} (${values.join(', ')})`
  })
  return texts.length === 0 ? `all ${noun}` : `the ${noun} with ${texts.join(', ')}`
}
