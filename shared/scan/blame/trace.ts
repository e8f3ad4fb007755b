import { CelError, type CelResult, Optional } from '../../cel/values.ts'
import { oneOf } from './alternatives.ts'
import type { FieldInquiry } from './inquiry.ts'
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
export function originOf(inquiry: FieldInquiry, term: Term): ValueOrigin {
  if ((term.reads & READS.fields) === 0 || !inquiry.spend(1)) return NO_ORIGIN
  const { form } = term
  switch (form.type) {
    case 'select':
    case 'has': {
      const origin = originUnder(originOf(inquiry, form.of), form.key)
      return form.type === 'has' ? derivedFrom(fieldsOf(origin)) : origin
    }
    case 'object':
      return inquiry.root
    case 'local':
      return inquiry.origins.get(form.name) ?? NO_ORIGIN
    case 'variable': {
      const origin = inquiry.origins.get(form.of) ?? originOf(inquiry, form.of)
      inquiry.origins.set(form.of, origin)
      return origin
    }
    case 'same':
      return originOf(inquiry, form.of)
    case 'bind':
      inquiry.bind(form.name, inquiry.evaluate(form.value), originOf(inquiry, form.value))
      return originOf(inquiry, form.body)
    case 'index':
      if ((form.left.reads & READS.fields) === 0) return computed(inquiry, term)
      return originUnder(originOf(inquiry, form.left), inquiry.evaluate(form.right))
    case 'choice':
      return chosen(inquiry, form)
    case 'fallback': {
      const value = inquiry.evaluate(form.left)
      const first = originOf(inquiry, form.left)
      const isEmpty = value instanceof Optional && value.value === undefined
      return isEmpty ? defaulted(first, originOf(inquiry, form.right)) : first
    }
    case 'list': {
      const items = term.operands.map((each) => itemOf(originOf(inquiry, each)))
      return { type: 'list', items, sources: [] }
    }
    case 'add':
      return joined(
        inquiry,
        term.operands.map((each) => [inquiry.evaluate(each), originOf(inquiry, each)]),
      )
    case 'flatten': {
      const lists = inquiry.evaluate(form.of)
      const origin = originOf(inquiry, form.of)
      if (!Array.isArray(lists) || lists.length === 0) return origin
      return joined(
        inquiry,
        lists.map((list, index) => [list, originUnder(origin, index)]),
      )
    }
    case 'collect':
      return collected(inquiry, form)
    case 'size':
      return derivedFrom(sourcesOf(originOf(inquiry, form.of)))
    case 'and':
    case 'or':
    case 'in':
    case 'all':
    case 'exists':
    case 'one':
      return derivedFrom(blamedBy(inquiry.explain(term, inquiry.evaluate(term) !== true)))
    default:
      return computed(inquiry, term)
  }
}

/** Some function of the term's operands. */
export function computed(inquiry: FieldInquiry, { operands }: Term): ValueOrigin {
  return derivedFrom(fieldsOfAll(operands.map((each) => originOf(inquiry, each))))
}

function blamedBy(blame: Blame | undefined): TracedField[] {
  return blame?.demands.map(({ field }) => field) ?? []
}

function itemOf(origin: ValueOrigin, exclusion?: Blame): TracedItem {
  return { origin, exclusion }
}

function chosen(inquiry: FieldInquiry, form: Extract<TermForm, { type: 'choice' }>): ValueOrigin {
  const { condition, ifTrue, ifFalse } = form
  const value = inquiry.evaluate(condition)
  if (typeof value !== 'boolean') return originOf(inquiry, condition)
  const taken = originOf(inquiry, value ? ifTrue : ifFalse)
  if ((condition.reads & READS.fields) === 0 || isSupplied(taken)) return taken
  const tested = fieldsOf(originOf(inquiry, condition))
  const other = originOf(inquiry, value ? ifFalse : ifTrue)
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
function joined(inquiry: FieldInquiry, parts: readonly [CelResult, ValueOrigin][]): ValueOrigin {
  const items: TracedItem[] = []
  const sources: TracedField[] = []
  for (const [list, origin] of parts) {
    if (list instanceof CelError) return derivedFrom(fieldsOf(origin))
    if (!Array.isArray(list)) return derivedFrom(fieldsOfAll(parts.map((part) => part[1])))
    const more = sourcesOf(origin)
    if (!inquiry.spend(list.length + more.length)) return NO_ORIGIN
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
export function collected(inquiry: FieldInquiry, loop: LoopForm): ValueOrigin {
  const { predicate, element } = loop
  const range = inquiry.evaluate(loop.range)
  const origin = originOf(inquiry, loop.range)
  if (range instanceof CelError) return derivedFrom(fieldsOf(origin))
  const items: TracedItem[] = []
  const broken: ValueOrigin[] = []
  inquiry.each(loop, range, origin, (key) => {
    const isKept = predicate ? inquiry.evaluate(predicate) : true
    if (isKept === false) return true
    const own = predicate && inquiry.explain(predicate, false)
    const earlier = exclusionAt(origin, key)
    const item = element ? originOf(inquiry, element) : originUnder(origin, key)
    if (isKept !== true) broken.push(derivedFrom(blamedBy(own)))
    else items.push(itemOf(item, own && earlier ? oneOf([earlier, own]) : (own ?? earlier)))
    return true
  })
  if (broken.length > 0) return derivedFrom(fieldsOfAll(broken))
  return { type: 'list', items, sources: sourcesOf(origin) }
}
