import { hasFault } from '../../../cel/fault.ts'
import { BINARY } from '../../../cel/run/call.ts'
import { equals } from '../../../cel/run/equality.ts'
import { CelError, type CelResult, isMap, Optional } from '../../../cel/values.ts'
import { allOf, attributeTo, BLOCKED, markUndecided } from './demands.ts'
import type { FieldEvaluator } from './evaluator.ts'
import {
  type Attribution,
  getAllFields,
  getFields,
  getOriginUnder,
  getSources,
  isUnset,
  type TracedItem,
  type ValueOrigin,
} from './origin.ts'
import { READS, type Term, type TermForm } from './terms.ts'
import { traceComputed, traceOrigin } from './trace.ts'

type Comparison = Extract<TermForm, { type: 'compare' }>

/** These names distinguish `key in map` from `item in list` when the field is not set. */
const MAPS = new Set<unknown>(
  'labels annotations matchLabels nodeSelector data limits requests'.split(' '),
)

/** Attributes a simple condition whose `result` is not the expected one. */
export function attributeTest(
  evaluator: FieldEvaluator,
  term: Term,
  wanted: boolean,
  result: CelResult,
): Attribution {
  const { form } = term
  switch (form.type) {
    case 'has':
      return presence(getOriginUnder(traceOrigin(evaluator, form.of), form.key), wanted)
    case 'hasValue':
      return presence(traceOrigin(evaluator, form.of), wanted)
    case 'in':
      return (
        membership(evaluator, form.left, form.right, wanted) ??
        attributeValue(traceComputed(evaluator, term), wanted, result)
      )
    case 'compare': {
      const isPositive = wanted !== (form.operator === '_!=_')
      return (
        comparison(evaluator, form, wanted) ??
        attributeValue(traceComputed(evaluator, term), isPositive, result)
      )
    }
    default: {
      const origin = traceOrigin(evaluator, term)
      return assignment(origin, wanted) ?? attributeValue(origin, wanted, result)
    }
  }
}

/** Attributes a result to all its input fields, or to only the missing ones if a key is missing. */
export function attributeValue(
  origin: ValueOrigin,
  isPositive: boolean,
  result: CelResult,
): Attribution {
  const fields = getFields(origin)
  return attributeTo(
    lacksKey(result) ? fields.filter(isUnset) : fields,
    isPositive ? 'meet' : 'avoid',
  )
}

export function lacksKey(result: CelResult): boolean {
  return result instanceof CelError && hasFault(result.fault, 'missing-key')
}

/** Attributes a failure to the items that are in a computed list. */
export function attributeItems(items: readonly TracedItem[]): Attribution {
  return allOf(
    items.map(({ origin, exclusion }) =>
      exclusion?.isBlocked === false ? exclusion : attributeTo(getFields(origin), 'avoid'),
    ),
  )
}

function presence(origin: ValueOrigin, wanted: boolean): Attribution {
  if (wanted || origin.type !== 'field')
    return attributeTo(getFields(origin), wanted ? 'meet' : 'absent')
  // `!has(a.b)` also fails if there is no `a`.
  return attributeTo([origin.firstMissing], 'absent', { type: 'remove' })
}

function assignment(origin: ValueOrigin, value: CelResult | undefined): Attribution | undefined {
  if (origin.type !== 'field') return undefined
  if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean')
    return undefined
  return attributeTo(getFields(origin), value ? 'meet' : 'avoid', { type: 'set', value })
}

function comparison(
  evaluator: FieldEvaluator,
  { operator, left, right }: Comparison,
  wanted: boolean,
): Attribution | undefined {
  const [subject, standard] = left.reads & READS.fields ? [left, right] : [right, left]
  if (standard.reads & READS.fields) return undefined
  const given = evaluator.evaluate(standard)
  if (given instanceof CelError) return BLOCKED
  const order = BINARY[operator]
  const mustEqual = order === undefined && wanted === (operator === '_==_')
  const { form } = resolved(subject)
  if (form.type === 'size' && typeof given === 'number') {
    return count(traceOrigin(evaluator, form.of), given, (size) => {
      if (order === undefined) return (size === given) === mustEqual
      return (subject === left ? order(size, given) : order(given, size)) === wanted
    })
  }
  if (order !== undefined || !evaluator.isPrescribed(standard)) return undefined
  if (typeof given === 'boolean') return evaluator.explain(subject, given === mustEqual)
  if (Array.isArray(given) && given.length === 0) {
    return count(traceOrigin(evaluator, subject), 0, (size) => (size === 0) === mustEqual)
  }
  const value = given instanceof Optional ? given.value : given
  if (typeof value === 'boolean')
    return assignment(traceOrigin(evaluator, subject), value === mustEqual)
  return mustEqual ? assignment(traceOrigin(evaluator, subject), value) : undefined
}

function resolved(term: Term): Term {
  return term.form.type === 'variable' ? resolved(term.form.of) : term
}

/**
 * A filtered list that is too long is attributed to its items. Any other is attributed to the list.
 */
function count(
  list: ValueOrigin,
  bound: number,
  allows: (size: number) => boolean,
): Attribution | undefined {
  const mustBeEmpty = bound <= 1 && allows(0) && !allows(1) && !allows(2)
  if (list.type === 'field' && mustBeEmpty) return attributeTo(getFields(list), 'absent')
  if (list.type !== 'list') return undefined
  const isTooLong = allows(0) || list.items.length > bound
  if (!isTooLong || !list.items.some(({ exclusion }) => exclusion))
    return attributeTo(getSources(list), 'meet')
  return mustBeEmpty ? attributeItems(list.items) : markUndecided(attributeItems(list.items))
}

function membership(
  evaluator: FieldEvaluator,
  member: Term,
  holder: Term,
  wanted: boolean,
): Attribution | undefined {
  const all = evaluator.evaluate(holder)
  const own = traceOrigin(evaluator, member)
  if ((holder.reads & READS.fields) === 0) {
    const isOnlyChoice = wanted && Array.isArray(all) && all.length === 1
    return isOnlyChoice && evaluator.isPrescribed(holder) ? assignment(own, all[0]) : undefined
  }
  const value = evaluator.evaluate(member)
  if (value instanceof CelError) return undefined
  const origin = traceOrigin(evaluator, holder)
  if (Array.isArray(all)) {
    const sources = getSources(origin)
    if (wanted)
      return sources.length > 0 ? attributeTo([...getFields(own), ...sources], 'meet') : undefined
    const found = all.flatMap((item, i) => (equals(item, value) ? [getOriginUnder(origin, i)] : []))
    return attributeTo(getAllFields([own, ...found]), 'avoid')
  }
  const isKeyed =
    all instanceof CelError ? origin.type === 'field' && MAPS.has(origin.step) : isMap(all)
  return isKeyed ? presence(getOriginUnder(origin, value), wanted) : undefined
}
