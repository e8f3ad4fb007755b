import { CelError, type CelResult, Optional } from '../../../cel/values.ts'
import { oneOf } from './demands.ts'
import type { FieldEvaluator } from './evaluator.ts'
import {
  type Attribution,
  deriveOrigin,
  getAllFields,
  getFields,
  getOriginUnder,
  getSources,
  isUnset,
  NO_ORIGIN,
  type TracedField,
  type TracedItem,
  type ValueOrigin,
} from './origin.ts'
import { type LoopForm, READS, type Term, type TermForm } from './terms.ts'

/** Where in the object the value of a term comes from, or would if the field were set. */
export function traceOrigin(evaluator: FieldEvaluator, term: Term): ValueOrigin {
  if ((term.reads & READS.fields) === 0 || !evaluator.spend(1)) return NO_ORIGIN
  const { form } = term
  switch (form.type) {
    case 'select':
    case 'has': {
      const origin = getOriginUnder(traceOrigin(evaluator, form.of), form.key)
      return form.type === 'has' ? deriveOrigin(getFields(origin)) : origin
    }
    case 'object':
      return evaluator.root
    case 'local':
      return evaluator.origins.get(form.name) ?? NO_ORIGIN
    case 'variable': {
      const origin = evaluator.origins.get(form.of) ?? traceOrigin(evaluator, form.of)
      evaluator.origins.set(form.of, origin)
      return origin
    }
    case 'same':
      return traceOrigin(evaluator, form.of)
    case 'bind':
      evaluator.bind(form.name, evaluator.evaluate(form.value), traceOrigin(evaluator, form.value))
      return traceOrigin(evaluator, form.body)
    case 'index':
      if ((form.left.reads & READS.fields) === 0) return traceComputed(evaluator, term)
      return getOriginUnder(traceOrigin(evaluator, form.left), evaluator.evaluate(form.right))
    case 'choice':
      return chosen(evaluator, form)
    case 'fallback': {
      const value = evaluator.evaluate(form.left)
      const first = traceOrigin(evaluator, form.left)
      const isEmpty = value instanceof Optional && value.value === undefined
      return isEmpty ? defaulted(first, traceOrigin(evaluator, form.right)) : first
    }
    case 'list': {
      const items = term.operands.map((each) => getItem(traceOrigin(evaluator, each)))
      return { type: 'list', items, sources: [] }
    }
    case 'add':
      return joined(
        evaluator,
        term.operands.map((each) => [evaluator.evaluate(each), traceOrigin(evaluator, each)]),
      )
    case 'flatten': {
      const lists = evaluator.evaluate(form.of)
      const origin = traceOrigin(evaluator, form.of)
      if (!Array.isArray(lists) || lists.length === 0) return origin
      return joined(
        evaluator,
        lists.map((list, index) => [list, getOriginUnder(origin, index)]),
      )
    }
    case 'collect':
      return traceCollected(evaluator, form)
    case 'size':
      return deriveOrigin(getSources(traceOrigin(evaluator, form.of)))
    case 'and':
    case 'or':
    case 'in':
    case 'all':
    case 'exists':
    case 'one':
      return deriveOrigin(
        getAttributedFields(evaluator.explain(term, evaluator.evaluate(term) !== true)),
      )
    default:
      return traceComputed(evaluator, term)
  }
}

/** Traces a value that is computed from the term's operands. */
export function traceComputed(evaluator: FieldEvaluator, { operands }: Term): ValueOrigin {
  return deriveOrigin(getAllFields(operands.map((each) => traceOrigin(evaluator, each))))
}

function getAttributedFields(attribution: Attribution | undefined): TracedField[] {
  return attribution?.demands.map(({ field }) => field) ?? []
}

function getItem(origin: ValueOrigin, exclusion?: Attribution): TracedItem {
  return { origin, exclusion }
}

function chosen(
  evaluator: FieldEvaluator,
  form: Extract<TermForm, { type: 'choice' }>,
): ValueOrigin {
  const { condition, ifTrue, ifFalse } = form
  const value = evaluator.evaluate(condition)
  if (typeof value !== 'boolean') return traceOrigin(evaluator, condition)
  const taken = traceOrigin(evaluator, value ? ifTrue : ifFalse)
  if ((condition.reads & READS.fields) === 0 || isSupplied(taken)) return taken
  const tested = getFields(traceOrigin(evaluator, condition))
  const other = traceOrigin(evaluator, value ? ifFalse : ifTrue)
  // `has(x) ? x : y` is a default for x.
  const isDefault = getFields(other).some((field) =>
    tested.some((each) => isUnset(each) && field.isWithin(each)),
  )
  if (isDefault) return defaulted(other, taken)
  return isUnset(taken) ? taken : deriveOrigin(tested)
}

function isSupplied(origin: ValueOrigin): boolean {
  return !isUnset(origin) && getFields(origin).length > 0
}

/** The origin of a value that stands in for an unset field. */
function defaulted(unset: ValueOrigin, fallback: ValueOrigin): ValueOrigin {
  if (isUnset(fallback)) return deriveOrigin(getAllFields([unset, fallback]))
  return isSupplied(fallback) ? fallback : unset
}

/** Traces concatenated lists. Strings and numbers only pass on their fields. */
function joined(
  evaluator: FieldEvaluator,
  parts: readonly [CelResult, ValueOrigin][],
): ValueOrigin {
  const items: TracedItem[] = []
  const sources: TracedField[] = []
  for (const [list, origin] of parts) {
    if (list instanceof CelError) return deriveOrigin(getFields(origin))
    if (!Array.isArray(list)) return deriveOrigin(getAllFields(parts.map((part) => part[1])))
    const more = getSources(origin)
    if (!evaluator.spend(list.length + more.length)) return NO_ORIGIN
    for (const source of more) sources.push(source)
    for (let i = 0; i < list.length; i++)
      items.push(getItem(getOriginUnder(origin, i), exclusionAt(origin, i)))
  }
  return { type: 'list', items, sources }
}

function exclusionAt(list: ValueOrigin, key: CelResult): Attribution | undefined {
  return list.type === 'list' && typeof key === 'number' ? list.items[key]?.exclusion : undefined
}

/** The items that a loop's predicate selects, or else the fields on which the loop ends in an error. */
export function traceCollected(evaluator: FieldEvaluator, loop: LoopForm): ValueOrigin {
  const { predicate, element } = loop
  const range = evaluator.evaluate(loop.range)
  const origin = traceOrigin(evaluator, loop.range)
  if (range instanceof CelError) return deriveOrigin(getFields(origin))
  const items: TracedItem[] = []
  const broken: ValueOrigin[] = []
  evaluator.each(loop, range, origin, (key) => {
    const isKept = predicate ? evaluator.evaluate(predicate) : true
    if (isKept === false) return true
    const own = predicate && evaluator.explain(predicate, false)
    const earlier = exclusionAt(origin, key)
    const item = element ? traceOrigin(evaluator, element) : getOriginUnder(origin, key)
    if (isKept !== true) broken.push(deriveOrigin(getAttributedFields(own)))
    else items.push(getItem(item, own && earlier ? oneOf([earlier, own]) : (own ?? earlier)))
    return true
  })
  if (broken.length > 0) return deriveOrigin(getAllFields(broken))
  return { type: 'list', items, sources: getSources(origin) }
}
