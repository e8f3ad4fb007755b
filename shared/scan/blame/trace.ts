import { CelError, type CelResult, Optional } from '../../cel/values.ts'
import { oneOf } from './alternatives.ts'
import type { FieldEvaluator } from './evaluator.ts'
import {
  type Blame,
  derivedFrom,
  fieldsOf,
  fieldsOfAll,
  isUnset,
  NO_ORIGIN,
  originUnder,
  sourcesOf,
  type TracedField,
  type TracedItem,
  type ValueOrigin,
} from './origin.ts'
import { type LoopForm, READS, type Term, type TermForm } from './terms.ts'

/** Where in the object the value of a term comes from, or would if the field were set. */
export function originOf(evaluator: FieldEvaluator, term: Term): ValueOrigin {
  if ((term.reads & READS.fields) === 0 || !evaluator.spend(1)) return NO_ORIGIN
  const { form } = term
  switch (form.type) {
    case 'select':
    case 'has': {
      const origin = originUnder(originOf(evaluator, form.of), form.key)
      return form.type === 'has' ? derivedFrom(fieldsOf(origin)) : origin
    }
    case 'object':
      return evaluator.root
    case 'local':
      return evaluator.origins.get(form.name) ?? NO_ORIGIN
    case 'variable': {
      const origin = evaluator.origins.get(form.of) ?? originOf(evaluator, form.of)
      evaluator.origins.set(form.of, origin)
      return origin
    }
    case 'same':
      return originOf(evaluator, form.of)
    case 'bind':
      evaluator.bind(form.name, evaluator.evaluate(form.value), originOf(evaluator, form.value))
      return originOf(evaluator, form.body)
    case 'index':
      if ((form.left.reads & READS.fields) === 0) return computed(evaluator, term)
      return originUnder(originOf(evaluator, form.left), evaluator.evaluate(form.right))
    case 'choice':
      return chosen(evaluator, form)
    case 'fallback': {
      const value = evaluator.evaluate(form.left)
      const first = originOf(evaluator, form.left)
      const isEmpty = value instanceof Optional && value.value === undefined
      return isEmpty ? defaulted(first, originOf(evaluator, form.right)) : first
    }
    case 'list': {
      const items = term.operands.map((each) => itemOf(originOf(evaluator, each)))
      return { type: 'list', items, sources: [] }
    }
    case 'add':
      return joined(
        evaluator,
        term.operands.map((each) => [evaluator.evaluate(each), originOf(evaluator, each)]),
      )
    case 'flatten': {
      const lists = evaluator.evaluate(form.of)
      const origin = originOf(evaluator, form.of)
      if (!Array.isArray(lists) || lists.length === 0) return origin
      return joined(
        evaluator,
        lists.map((list, index) => [list, originUnder(origin, index)]),
      )
    }
    case 'collect':
      return collected(evaluator, form)
    case 'size':
      return derivedFrom(sourcesOf(originOf(evaluator, form.of)))
    case 'and':
    case 'or':
    case 'in':
    case 'all':
    case 'exists':
    case 'one':
      return derivedFrom(blamedBy(evaluator.explain(term, evaluator.evaluate(term) !== true)))
    default:
      return computed(evaluator, term)
  }
}

/** Some function of the term's operands. */
export function computed(evaluator: FieldEvaluator, { operands }: Term): ValueOrigin {
  return derivedFrom(fieldsOfAll(operands.map((each) => originOf(evaluator, each))))
}

function blamedBy(blame: Blame | undefined): TracedField[] {
  return blame?.demands.map(({ field }) => field) ?? []
}

function itemOf(origin: ValueOrigin, exclusion?: Blame): TracedItem {
  return { origin, exclusion }
}

function chosen(
  evaluator: FieldEvaluator,
  form: Extract<TermForm, { type: 'choice' }>,
): ValueOrigin {
  const { condition, ifTrue, ifFalse } = form
  const value = evaluator.evaluate(condition)
  if (typeof value !== 'boolean') return originOf(evaluator, condition)
  const taken = originOf(evaluator, value ? ifTrue : ifFalse)
  if ((condition.reads & READS.fields) === 0 || isSupplied(taken)) return taken
  const tested = fieldsOf(originOf(evaluator, condition))
  const other = originOf(evaluator, value ? ifFalse : ifTrue)
  // `has(x) ? x : y` is a default for x.
  const isDefault = fieldsOf(other).some((field) =>
    tested.some((each) => isUnset(each) && field.isWithin(each)),
  )
  if (isDefault) return defaulted(other, taken)
  return isUnset(taken) ? taken : derivedFrom(tested)
}

function isSupplied(origin: ValueOrigin): boolean {
  return !isUnset(origin) && fieldsOf(origin).length > 0
}

/** The origin of a value that stands in for an unset field. */
function defaulted(unset: ValueOrigin, fallback: ValueOrigin): ValueOrigin {
  if (isUnset(fallback)) return derivedFrom(fieldsOfAll([unset, fallback]))
  return isSupplied(fallback) ? fallback : unset
}

/** Lists, one after the other. Strings and numbers only pass on their fields. */
function joined(
  evaluator: FieldEvaluator,
  parts: readonly [CelResult, ValueOrigin][],
): ValueOrigin {
  const items: TracedItem[] = []
  const sources: TracedField[] = []
  for (const [list, origin] of parts) {
    if (list instanceof CelError) return derivedFrom(fieldsOf(origin))
    if (!Array.isArray(list)) return derivedFrom(fieldsOfAll(parts.map((part) => part[1])))
    const more = sourcesOf(origin)
    if (!evaluator.spend(list.length + more.length)) return NO_ORIGIN
    for (const source of more) sources.push(source)
    for (let i = 0; i < list.length; i++)
      items.push(itemOf(originUnder(origin, i), exclusionAt(origin, i)))
  }
  return { type: 'list', items, sources }
}

function exclusionAt(list: ValueOrigin, key: CelResult): Blame | undefined {
  return list.type === 'list' && typeof key === 'number' ? list.items[key]?.exclusion : undefined
}

/** The items that a loop's predicate selects, or else the fields on which the loop ends in an error. */
export function collected(evaluator: FieldEvaluator, loop: LoopForm): ValueOrigin {
  const { predicate, element } = loop
  const range = evaluator.evaluate(loop.range)
  const origin = originOf(evaluator, loop.range)
  if (range instanceof CelError) return derivedFrom(fieldsOf(origin))
  const items: TracedItem[] = []
  const broken: ValueOrigin[] = []
  evaluator.each(loop, range, origin, (key) => {
    const isKept = predicate ? evaluator.evaluate(predicate) : true
    if (isKept === false) return true
    const own = predicate && evaluator.explain(predicate, false)
    const earlier = exclusionAt(origin, key)
    const item = element ? originOf(evaluator, element) : originUnder(origin, key)
    if (isKept !== true) broken.push(derivedFrom(blamedBy(own)))
    else items.push(itemOf(item, own && earlier ? oneOf([earlier, own]) : (own ?? earlier)))
    return true
  })
  if (broken.length > 0) return derivedFrom(fieldsOfAll(broken))
  return { type: 'list', items, sources: sourcesOf(origin) }
}
