import { chainOptionals } from './chain.ts'
import type { Formula, Junction } from './formula.ts'
import { branch, isSame, join, listOperands, not } from './logic.ts'
import { print, printReference } from './print.ts'
import { ensureTypes } from './typed.ts'

/** The tests whose results are already known, keyed by their CEL. */
type KnownResults = ReadonlyMap<string, boolean>

/** The CEL of a formula, without the tests that its earlier tests decide. */
export function toCel(formula: Formula): string {
  return print(chainOptionals(simplify(formula)))
}

/** The CEL of a validation. An error denies like `false`, so it needs fewer tests of types. */
export function toValidation(formula: Formula): string {
  return ensureTypes(toCel(dropMapTests(simplify(formula))))
}

/** Counts the type tests that `toValidation` would write, at a fraction of its cost. */
export function countTypeTests(formula: Formula): number {
  return print(dropMapTests(simplify(formula))).split('type(').length - 1
}

/** Leaves out the tests that `given` or an earlier test decides. */
export function simplify(formula: Formula, given: Formula = true): Formula {
  return reduce(formula, learn(new Map(), given, true))
}

function learn(results: KnownResults, formula: Formula, value: boolean): KnownResults {
  const known = new Map(results)
  for (const each of listOperands(value ? 'and' : 'or', formula)) {
    if (typeof each === 'object') known.set(print(each), value).set(print(not(each)), !value)
  }
  return known
}

function reduce(formula: Formula, results: KnownResults): Formula {
  if (typeof formula === 'boolean') return formula
  const known = results.get(print(formula))
  if (known !== undefined) return known
  switch (formula.op) {
    case 'and':
    case 'or':
      return reduceJunction(formula, results)
    case 'if': {
      const condition = reduce(formula.condition, results)
      return branch(
        condition,
        () => reduce(formula.ifTrue, learn(results, condition, true)),
        () => reduce(formula.ifFalse, learn(results, condition, false)),
      )
    }
    case 'all':
    case 'exists': {
      const body = reduce(formula.body, results)
      return body === (formula.op === 'all') ? body : { ...formula, body }
    }
    default:
      return formula
  }
}

/** Also writes `(a && b) || (a && c)` as `a && (b || c)`, and its negation likewise. */
function reduceJunction({ op, of }: Junction, results: KnownResults): Formula {
  const inner = op === 'and' ? 'or' : 'and'
  const kept: Formula[] = []
  let known = results
  for (const operand of of) {
    const reduced = reduce(operand, known)
    known = learn(known, reduced, op === 'and')
    const [first = true, ...rest] = listOperands(inner, reduced)
    const [before = true, ...others] = listOperands(inner, kept.at(-1) ?? true)
    if (typeof first === 'boolean' || !isSame(first, before)) kept.push(reduced)
    else {
      const tails = join(op, [join(inner, others), join(inner, rest)])
      kept.splice(-1, 1, join(inner, [first, reduce(tails, new Map())]))
    }
  }
  return join(op, kept)
}

/**
 * Drops the first test from `type(a) == map && has(a.b)`. For any other type, `has` is false or an
 * error, and both deny.
 */
function dropMapTests(formula: Formula): Formula {
  if (typeof formula === 'boolean') return formula
  if (formula.op === 'all' || formula.op === 'exists')
    return { ...formula, body: dropMapTests(formula.body) }
  if (formula.op !== 'and' && formula.op !== 'or') return formula
  const { op, of } = formula
  const isImplied = (operand: Formula, next: Formula | undefined) => {
    if (typeof next !== 'object' || next.op !== 'has' || next.isNegated) return false
    const parent = printReference({ ...next.subject, steps: next.subject.steps.slice(0, -1) })
    return print(operand) === `type(${parent}) == map`
  }
  const needed = of.filter((each, index) => op === 'or' || !isImplied(each, of[index + 1]))
  return join(op, needed.map(dropMapTests))
}
