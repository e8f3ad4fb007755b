import { CelError } from '../../cel/values.ts'
import { oneOf } from './alternatives.ts'
import { allOf, BLOCKED, blameOn, undecided } from './demands.ts'
import type { FieldEvaluator } from './evaluator.ts'
import { type Blame, sourcesOf } from './origin.ts'
import { blameItems, blameTest, blameValue } from './predicates.ts'
import { type LoopForm, READS, type Term, type TermForm } from './terms.ts'
import { collected, originOf } from './trace.ts'

/** Errors after which a loop is not followed further. One field often has several. */
const MAX_LOOP_ERRORS = 1000

/**
 * What keeps a condition from having the wanted value; undefined if it has it. Unlike evaluation it
 * goes on after the first failure, so `has(a.b) && a.b == 1` also says what a missing field must be.
 */
export function explain(evaluator: FieldEvaluator, term: Term, wanted: boolean): Blame | undefined {
  if ((term.reads & READS.fields) === 0)
    return evaluator.evaluate(term) === wanted ? undefined : BLOCKED
  const { form } = term
  switch (form.type) {
    case 'not':
      return evaluator.explain(form.of, !wanted)
    case 'variable':
      return evaluator.explain(form.of, wanted)
    case 'and':
    case 'or':
      return connective(evaluator, term.operands, wanted, wanted === (form.type === 'and'))
    case 'choice':
      return choice(evaluator, form, wanted)
    case 'all':
    case 'exists':
      return quantifier(evaluator, form, wanted, wanted === (form.type === 'all'))
    case 'one':
      return evaluator.evaluate(term) === wanted ? undefined : exactlyOne(evaluator, form)
    default: {
      const result = evaluator.evaluate(term)
      if (result === wanted || evaluator.isExhausted) return undefined
      return blameTest(evaluator, term, wanted, result)
    }
  }
}

function connective(
  evaluator: FieldEvaluator,
  terms: readonly Term[],
  wanted: boolean,
  needsAll: boolean,
): Blame | undefined {
  const blames: Blame[] = []
  for (const term of terms) {
    const blame = evaluator.explain(term, wanted)
    if (blame) blames.push(blame)
    else if (!needsAll) return undefined
  }
  if (blames.length === 0) return undefined
  return needsAll ? allOf(blames) : oneOf(blames)
}

/** The condition is at fault only if nothing can be done within the branch that it chose. */
function choice(
  evaluator: FieldEvaluator,
  form: Extract<TermForm, { type: 'choice' }>,
  wanted: boolean,
): Blame | undefined {
  const { condition, ifTrue, ifFalse } = form
  const value = evaluator.evaluate(condition)
  if (evaluator.isExhausted) return undefined
  if (typeof value !== 'boolean') return blameValue(originOf(evaluator, condition), true, value)
  const taken = evaluator.explain(value ? ifTrue : ifFalse, wanted)
  if (!taken?.isBlocked) return taken
  const turned = evaluator.explain(condition, !value) ?? BLOCKED
  if (turned.isBlocked) return taken
  const other = evaluator.explain(value ? ifFalse : ifTrue, wanted)
  return other ? allOf([turned, other]) : turned
}

function quantifier(
  evaluator: FieldEvaluator,
  loop: LoopForm,
  wanted: boolean,
  needsAll: boolean,
): Blame | undefined {
  const { predicate } = loop
  const range = evaluator.evaluate(loop.range)
  if (predicate === undefined || evaluator.isExhausted) return undefined
  const origin = originOf(evaluator, loop.range)
  const isIterable = typeof range === 'object' && range !== null && !(range instanceof CelError)
  if (!isIterable) return blameValue(origin, true, range)
  // If the object lacks an item, the items that it has are not at fault.
  const lacking = needsAll ? [] : sourcesOf(origin)
  const blames: Blame[] = []
  let errors = 0
  let isMet = false
  evaluator.each(loop, range, origin, () => {
    const result = evaluator.evaluate(predicate)
    isMet = result === wanted
    if (isMet) return needsAll
    if (lacking.length > 0 && !(result instanceof CelError)) return true
    const blame = evaluator.explain(predicate, wanted)
    if (blame) blames.push(blame)
    errors += blame?.demands.length ?? 0
    return !needsAll || errors < MAX_LOOP_ERRORS
  })
  if (needsAll) return blames.length > 0 ? allOf(blames) : undefined
  if (isMet || evaluator.isExhausted) return undefined
  if (lacking.length === 0) return oneOf(blames)
  return blames.length > 0 ? undecided(allOf(blames)) : blameOn(lacking, 'meet')
}

function exactlyOne(evaluator: FieldEvaluator, loop: LoopForm): Blame | undefined {
  const matches = collected(evaluator, loop)
  if (matches.type !== 'list') return blameOn(sourcesOf(matches), 'meet')
  if (matches.items.length === 0) return quantifier(evaluator, loop, true, false)
  return undecided(blameItems(matches.items))
}
