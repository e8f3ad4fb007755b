import { CelError } from '../../../cel/values.ts'
import { allOf, attributeTo, BLOCKED, markUndecided, oneOf } from './demands.ts'
import type { FieldEvaluator } from './evaluator.ts'
import { type Attribution, getSources } from './origin.ts'
import { attributeItems, attributeTest, attributeValue } from './predicates.ts'
import { type LoopForm, READS, type Term, type TermForm } from './terms.ts'
import { traceCollected, traceOrigin } from './trace.ts'

/** How many errors a loop collects before it stops. One field often has several. */
const MAX_LOOP_ERRORS = 1000

/**
 * Explains why a condition lacks the expected value, or returns undefined if it has it. It does not
 * short-circuit, so `has(a.b) && a.b == 1` also yields the value that a missing field needs.
 */
export function explain(
  evaluator: FieldEvaluator,
  term: Term,
  wanted: boolean,
): Attribution | undefined {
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
      return explainConnective(evaluator, term.operands, wanted, wanted === (form.type === 'and'))
    case 'choice':
      return explainChoice(evaluator, form, wanted)
    case 'all':
    case 'exists':
      return explainQuantifier(evaluator, form, wanted, wanted === (form.type === 'all'))
    case 'one':
      return evaluator.evaluate(term) === wanted ? undefined : explainExactlyOne(evaluator, form)
    default: {
      const result = evaluator.evaluate(term)
      if (result === wanted || evaluator.isExhausted) return undefined
      return attributeTest(evaluator, term, wanted, result)
    }
  }
}

function explainConnective(
  evaluator: FieldEvaluator,
  terms: readonly Term[],
  wanted: boolean,
  needsAll: boolean,
): Attribution | undefined {
  const attributions: Attribution[] = []
  for (const term of terms) {
    const attribution = evaluator.explain(term, wanted)
    if (attribution) attributions.push(attribution)
    else if (!needsAll) return undefined
  }
  if (attributions.length === 0) return undefined
  return needsAll ? allOf(attributions) : oneOf(attributions)
}

/** The condition is the cause only if no change within its chosen branch would help. */
function explainChoice(
  evaluator: FieldEvaluator,
  form: Extract<TermForm, { type: 'choice' }>,
  wanted: boolean,
): Attribution | undefined {
  const { condition, ifTrue, ifFalse } = form
  const value = evaluator.evaluate(condition)
  if (evaluator.isExhausted) return undefined
  if (typeof value !== 'boolean')
    return attributeValue(traceOrigin(evaluator, condition), true, value)
  const taken = evaluator.explain(value ? ifTrue : ifFalse, wanted)
  if (!taken?.isBlocked) return taken
  const turned = evaluator.explain(condition, !value) ?? BLOCKED
  if (turned.isBlocked) return taken
  const other = evaluator.explain(value ? ifFalse : ifTrue, wanted)
  return other ? allOf([turned, other]) : turned
}

function explainQuantifier(
  evaluator: FieldEvaluator,
  loop: LoopForm,
  wanted: boolean,
  needsAll: boolean,
): Attribution | undefined {
  const { predicate } = loop
  const range = evaluator.evaluate(loop.range)
  if (predicate === undefined || evaluator.isExhausted) return undefined
  const origin = traceOrigin(evaluator, loop.range)
  const isIterable = typeof range === 'object' && range !== null && !(range instanceof CelError)
  if (!isIterable) return attributeValue(origin, true, range)
  // If the object lacks an item, its existing items are not the cause.
  const lacking = needsAll ? [] : getSources(origin)
  const attributions: Attribution[] = []
  let errors = 0
  let isMet = false
  evaluator.each(loop, range, origin, () => {
    const result = evaluator.evaluate(predicate)
    isMet = result === wanted
    if (isMet) return needsAll
    if (lacking.length > 0 && !(result instanceof CelError)) return true
    const attribution = evaluator.explain(predicate, wanted)
    if (attribution) attributions.push(attribution)
    errors += attribution?.demands.length ?? 0
    return !needsAll || errors < MAX_LOOP_ERRORS
  })
  if (needsAll) return attributions.length > 0 ? allOf(attributions) : undefined
  if (isMet || evaluator.isExhausted) return undefined
  if (lacking.length === 0) return oneOf(attributions)
  return attributions.length > 0 ? markUndecided(allOf(attributions)) : attributeTo(lacking, 'meet')
}

function explainExactlyOne(evaluator: FieldEvaluator, loop: LoopForm): Attribution | undefined {
  const matches = traceCollected(evaluator, loop)
  if (matches.type !== 'list') return attributeTo(getSources(matches), 'meet')
  if (matches.items.length === 0) return explainQuantifier(evaluator, loop, true, false)
  return markUndecided(attributeItems(matches.items))
}
