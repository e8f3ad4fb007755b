import { isRecord } from '#shared/json.ts'
import type { Origin } from '../../notes.ts'
import { foldConditions, type KyvernoCondition } from '../conditions.ts'
import { hasVariables } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, not, or } from './cel/logic.ts'
import { simplify } from './cel/shorten.ts'
import { applyOperator } from './operators.ts'
import type { Scope } from './scope.ts'
import { conditionShape, readPart } from './shapes.ts'
import { throwUntranslatable, withOrigin } from './untranslatable.ts'
import type { Value } from './values.ts'
import { substitute } from './variables.ts'

/**
 * Formulas for whether conditions are true, false or decided at all. They are undecided if a
 * variable has no value, which is an error in Kyverno.
 */
export interface Outcome {
  isTrue: Formula
  isFalse: Formula
  isDecided: Formula
  /** The variables that may have no value, as they are written. */
  fallible: readonly string[]
  /** The conditions' own messages. */
  messages: readonly string[]
  /** For `any`, its conditions. */
  alternatives?: readonly Outcome[] | undefined
}

/**
 * Translates `preconditions` or the conditions of `deny`. For an exception's conditions, pass false
 * as `denyingResult`, because there a true result exempts the request. In a `deny`,
 *
 *     all:
 *       - key: "{{ request.object.metadata.annotations.host || '' }}"
 *         operator: AnyIn
 *         value: [a.example.com]
 *
 * gives the validation
 *
 *     object.metadata.?annotations.?host.orValue('') != 'a.example.com' &&
 *     !object.metadata.?annotations.?host.orValue('').matches('[*?]')
 */
export function translateConditions(
  block: unknown,
  scope: Scope,
  at: Origin,
  denyingResult = true,
): Outcome {
  const fold = (part: unknown) =>
    foldConditions(part, at, {
      one: (each) => translateOne(each, scope, denyingResult),
      all: allOf,
      any: anyOf,
    })
  if (!isRecord(block)) return fold(block ?? [])
  const { any = null, ...rest } = block
  const [some, all] = [fold({ any }), fold(rest)]
  if (some.isTrue === true || all.isTrue === true) return some.isTrue === true ? all : some
  // Kyverno evaluates `all` even if `any` is false.
  const isDecided = and(some.isDecided, all.isDecided)
  return {
    ...allOf([some, all]),
    isDecided,
    isFalse: and(isDecided, or(some.isFalse, all.isFalse)),
  }
}

function translateOne(
  { written, origin }: KyvernoCondition,
  scope: Scope,
  denyingResult: boolean,
): Outcome {
  return withOrigin(origin, () => {
    if (written === null)
      throwUntranslatable('an "any" that is empty, or anything other than a list of conditions,')
    const { key, operator, value, message } = readPart(conditionShape, written, origin)
    const withOperands = (use: (key: Value, value: Value) => Formula) =>
      substitute(key, scope, (a) => substitute(value, scope, (b) => use(a, b), false), false)
    const note = (text: string) => origin.report('note', text)
    const holds = (a: Value, b: Value) =>
      applyOperator(a, operator, b, scope, { denyingResult, note })
    const isDecided = simplify(withOperands(() => true))
    const isTrue = withOperands(holds)
    const mayErr = (operand: unknown) =>
      simplify(substitute(operand, scope, () => true, false)) !== true
    return {
      isTrue,
      isFalse: isDecided === true ? not(isTrue) : withOperands((a, b) => not(holds(a, b))),
      isDecided,
      fallible: [key, value].flat().filter(hasVariables).filter(mayErr).map(String),
      messages: message ? [message] : [],
    }
  })
}

/** Conditions are evaluated in their order, until one is false or ends in an error. */
function allOf(outcomes: readonly Outcome[]): Outcome {
  const [only, ...more] = outcomes
  if (only !== undefined && more.length === 0) return only
  const inOrder = (last: Formula, get: (outcome: Outcome) => Formula) =>
    outcomes.reduceRight((rest, each) => and(each.isDecided, or(get(each), rest)), last)
  const ifFalse = ({ isFalse }: Outcome) => isFalse
  return {
    isTrue: and(...outcomes.map(({ isTrue }) => isTrue)),
    isFalse: inOrder(false, ifFalse),
    isDecided: inOrder(true, ifFalse),
    fallible: outcomes.flatMap(({ fallible }) => fallible),
    messages: outcomes.flatMap(({ messages }) => messages),
  }
}

function anyOf(outcomes: readonly Outcome[]): Outcome {
  const swap = (each: Outcome) => ({ ...each, isTrue: each.isFalse, isFalse: each.isTrue })
  return { ...swap(allOf(outcomes.map(swap))), alternatives: outcomes }
}
