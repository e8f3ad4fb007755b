import { evaluateConstant } from './constant.ts'
import type { Choice, Formula, Junction, Loop, Presence, Reference, Test } from './formula.ts'
import { join, listOperands } from './logic.ts'
import { isLiteral, print, printReference, splitComparison } from './print.ts'

/** CEL takes the type of `orValue` from its argument, so a field of several types needs `dyn`. */
export const ANY_BLANK = 'dyn(null)'

/** A part of a formula that reads one value. */
type Reading = Presence | Test | Loop

/** Writes `has(a.b) && a.b == 'c'` as `a.?b.orValue('') == 'c'`, wherever that means the same. */
export function chainOptionals(formula: Formula): Formula {
  if (typeof formula === 'boolean' || formula.op === 'has' || formula.op === 'test') return formula
  if ('body' in formula) return { ...formula, body: chainOptionals(formula.body) }
  if (formula.op !== 'if') return chainJunction(formula)
  return mapChoice(formula, chainOptionals)
}

function mapChoice(
  { condition, ifTrue, ifFalse }: Choice,
  map: (part: Formula) => Formula,
): Choice {
  return { op: 'if', condition: map(condition), ifTrue: map(ifTrue), ifFalse: map(ifFalse) }
}

function chainJunction({ op, of }: Junction): Formula {
  const ifAbsent = op === 'or'
  const rest: Formula[] = []
  for (const operand of of.map(chainOptionals).reverse()) {
    const isGuard =
      typeof operand === 'object' && operand.op === 'has' && operand.isNegated === ifAbsent
    const end = isGuard ? rest.findIndex((each) => !listReadings(each, operand.subject).length) : 0
    const guarded = rest.slice(0, end < 0 ? undefined : end)
    const chained = isGuard ? dropGuard(operand.subject, join(op, guarded), ifAbsent) : undefined
    if (chained === undefined) rest.unshift(operand)
    else rest.splice(0, guarded.length, ...listOperands(op, chained))
  }
  return join(op, rest)
}

/**
 * Rewrites a formula with optional selection (`.?`) from `field` on, so that it needs no `has`
 * guard. Returns undefined if no such rewrite evaluates to `ifAbsent` when the field is absent.
 */
function dropGuard(field: Reference, formula: Formula, ifAbsent: boolean): Formula | undefined {
  const optionalFrom = field.steps.length - 1
  const readings = listReadings(formula, field)
  const plain = readings.find((each) => !isOptional(each))
  const cel = plain && printReference(plain.subject)
  const rewrite = (chosen: readonly Reading[], fallback: string | undefined) =>
    replaceReadings(formula, field, (each) => {
      if (!chosen.includes(each)) return each.subject
      if (isOptional(each)) return { ...each.subject, optionalFrom }
      const isPlain = fallback !== undefined && printReference(each.subject) === cel
      return isPlain ? { ...each.subject, optionalFrom, fallback } : each.subject
    })
  const blanks = [undefined, ...(plain?.subject.blanks ?? [])]
  // A compared literal is used as the default only to make the test pass. A default that fails
  // would look like a Kubernetes default that the policy forbids.
  const passing = plain && ifAbsent ? listCompared(plain) : []
  return [
    // Often only the first read needs a default, because it short-circuits the others.
    ...blanks.map((fallback) => rewrite(readings.slice(0, 1), fallback)),
    ...[...blanks, ...passing].map((fallback) => rewrite(readings, fallback)),
  ].find((each) => decideWithout(each, field) === ifAbsent)
}

function isOptional(reading: Reading): boolean {
  return reading.op === 'has' || reading.subject.fallback !== undefined
}

/**
 * Lists candidate defaults: the literal that a test compares with and, for an integer, that plus 1.
 */
function listCompared(reading: Reading): string[] {
  const { left, right = '' } = splitComparison(print(reading)) ?? {}
  if (left !== printReference(reading.subject) || !isLiteral(right)) return []
  const literals = /^\d{1,15}$/.test(right) ? [right, String(Number(right) + 1)] : [right]
  return reading.subject.blanks?.includes(ANY_BLANK)
    ? literals.map((each) => `dyn(${each})`)
    : literals
}

function isBelow({ root, steps }: Reference, field: Reference): boolean {
  return root === field.root && field.steps.every((step, index) => steps[index] === step)
}

/**
 * Lists the parts of a formula that read `field` or a value below it. Loop bodies are left out,
 * since they do not run for an absent list.
 */
function listReadings(formula: Formula, field: Reference): Reading[] {
  const found: Reading[] = []
  replaceReadings(formula, field, (each) => {
    found.push(each)
    return each.subject
  })
  return found
}

function replaceReadings(
  formula: Formula,
  field: Reference,
  getSubject: (reading: Reading) => Reference,
): Formula {
  if (typeof formula === 'boolean') return formula
  const replace = (each: Formula) => replaceReadings(each, field, getSubject)
  if ('subject' in formula)
    return isBelow(formula.subject, field) ? { ...formula, subject: getSubject(formula) } : formula
  if (formula.op !== 'if') return { op: formula.op, of: formula.of.map(replace) }
  return mapChoice(formula, replace)
}

/**
 * Evaluates a formula from left to right for an object without `field`. Returns undefined if the
 * result also depends on something else.
 */
function decideWithout(formula: Formula, field: Reference): boolean | undefined {
  if (typeof formula === 'boolean') return formula
  if ('subject' in formula) {
    const { steps, optionalFrom = steps.length - (formula.op === 'has' ? 1 : 0) } = formula.subject
    const isSafe = isBelow(formula.subject, field) && optionalFrom < field.steps.length
    return isSafe ? decide(formula) : undefined
  }
  if (formula.op === 'if') {
    const condition = decideWithout(formula.condition, field)
    if (condition === undefined) return undefined
    return decideWithout(condition ? formula.ifTrue : formula.ifFalse, field)
  }
  const neutral = formula.op === 'and'
  for (const operand of formula.of) {
    const result = decideWithout(operand, field)
    if (result !== neutral) return result
  }
  return neutral
}

function decide(reading: Reading): boolean | undefined {
  if (reading.op === 'has') return reading.isNegated
  const { fallback } = reading.subject
  if (fallback === undefined) return undefined
  const root = `dyn(${fallback})`
  if (reading.op !== 'test' && evaluateConstant(`size(${reading.write(root)})`) === 0)
    return reading.op === 'all'
  const result = evaluateConstant(print({ ...reading, subject: { root, steps: [] } }))
  return typeof result === 'boolean' ? result : undefined
}
