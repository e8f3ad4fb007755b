import { CelError } from '../../cel/values.ts'
import { MAX_LOOP_FAULTS } from '../../limits/blame.ts'
import { oneOf } from './alternatives.ts'
import { allOf, BLOCKED, blameOn, undecided } from './demands.ts'
import type { FieldInquiry } from './inquiry.ts'
import { type Blame, sourcesOf } from './origin.ts'
import { blameItems, blameTest, blameValue } from './predicates.ts'
import { type LoopForm, READS, type Term, type TermForm } from './terms.ts'
import { collected, originOf } from './trace.ts'

/**
 * What keeps a condition from having the wanted value; undefined if it has it. Unlike evaluation it
 * goes on after the first failure, so `has(a.b) && a.b == 1` also says what a missing field must be.
 */
export function explain(inquiry: FieldInquiry, term: Term, wanted: boolean): Blame | undefined {
  if ((term.reads & READS.fields) === 0)
    return inquiry.evaluate(term) === wanted ? undefined : BLOCKED
  const { form } = term
  switch (form.type) {
    case 'not':
      return inquiry.explain(form.of, !wanted)
    case 'variable':
      return inquiry.explain(form.of, wanted)
    case 'and':
    case 'or':
      return connective(inquiry, term.operands, wanted, wanted === (form.type === 'and'))
    case 'choice':
      return choice(inquiry, form, wanted)
    case 'all':
    case 'exists':
      return quantifier(inquiry, form, wanted, wanted === (form.type === 'all'))
    case 'one':
      return inquiry.evaluate(term) === wanted ? undefined : exactlyOne(inquiry, form)
    default: {
      const result = inquiry.evaluate(term)
      if (result === wanted || inquiry.isExhausted) return undefined
      return blameTest(inquiry, term, wanted, result)
    }
  }
}

function connective(
  inquiry: FieldInquiry,
  terms: readonly Term[],
  wanted: boolean,
  needsAll: boolean,
): Blame | undefined {
  const blames: Blame[] = []
  for (const term of terms) {
    const blame = inquiry.explain(term, wanted)
    if (blame) blames.push(blame)
    else if (!needsAll) return undefined
  }
  if (blames.length === 0) return undefined
  return needsAll ? allOf(blames) : oneOf(blames)
}

/** The condition is at fault only if nothing can be done within the branch that it chose. */
function choice(
  inquiry: FieldInquiry,
  form: Extract<TermForm, { type: 'choice' }>,
  wanted: boolean,
): Blame | undefined {
  const { condition, ifTrue, ifFalse } = form
  const value = inquiry.evaluate(condition)
  if (inquiry.isExhausted) return undefined
  if (typeof value !== 'boolean') return blameValue(originOf(inquiry, condition), true, value)
  const taken = inquiry.explain(value ? ifTrue : ifFalse, wanted)
  if (!taken?.isBlocked) return taken
  const turned = inquiry.explain(condition, !value) ?? BLOCKED
  if (turned.isBlocked) return taken
  const other = inquiry.explain(value ? ifFalse : ifTrue, wanted)
  return other ? allOf([turned, other]) : turned
}

function quantifier(
  inquiry: FieldInquiry,
  loop: LoopForm,
  wanted: boolean,
  needsAll: boolean,
): Blame | undefined {
  const { predicate } = loop
  const range = inquiry.evaluate(loop.range)
  if (predicate === undefined || inquiry.isExhausted) return undefined
  const origin = originOf(inquiry, loop.range)
  const isIterable = typeof range === 'object' && range !== null && !(range instanceof CelError)
  if (!isIterable) return blameValue(origin, true, range)
  // If the object lacks an item, the items that it has are not at fault.
  const lacking = needsAll ? [] : sourcesOf(origin)
  const blames: Blame[] = []
  let faults = 0
  let isMet = false
  inquiry.each(loop, range, origin, () => {
    const result = inquiry.evaluate(predicate)
    isMet = result === wanted
    if (isMet) return needsAll
    if (lacking.length > 0 && !(result instanceof CelError)) return true
    const blame = inquiry.explain(predicate, wanted)
    if (blame) blames.push(blame)
    faults += blame?.demands.length ?? 0
    return !needsAll || faults < MAX_LOOP_FAULTS
  })
  if (needsAll) return blames.length > 0 ? allOf(blames) : undefined
  if (isMet || inquiry.isExhausted) return undefined
  if (lacking.length === 0) return oneOf(blames)
  return blames.length > 0 ? undecided(allOf(blames)) : blameOn(lacking, 'meet')
}

function exactlyOne(inquiry: FieldInquiry, loop: LoopForm): Blame | undefined {
  const matches = collected(inquiry, loop)
  if (matches.type !== 'list') return blameOn(sourcesOf(matches), 'meet')
  if (matches.items.length === 0) return quantifier(inquiry, loop, true, false)
  return undecided(blameItems(matches.items))
}
