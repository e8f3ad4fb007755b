import {
  CelError,
  type CelResult,
  type CelValue,
  getSize,
  isPlainMap,
  Optional,
} from '../values.ts'
import * as arithmetic from './arithmetic.ts'
import { type CallCost, one, scaled, TRAVERSAL } from './cost/standard.ts'
import { equalResult } from './equality.ts'
import { type Frame, noSuchOverload, type Step } from './frame.ts'

type Unary = (a: CelValue, frame: Frame) => CelResult
type Binary = (a: CelValue, b: CelValue) => CelResult

/** `size(a)`, using the frame's cached keys for a large map. */
function sizeIn(a: CelValue, frame: Frame): CelResult {
  return isPlainMap(a) ? frame.keysOf(a).length : arithmetic.size(a)
}

/** The unary operators and functions that cel-go binds once for all their overloads. */
export const UNARY: Readonly<Record<string, Unary>> = {
  '!_': arithmetic.not,
  '-_': arithmetic.negate,
  size: sizeIn,
}

/** The binary operators that cel-go binds once for all their overloads. */
export const BINARY: Readonly<Record<string, Binary>> = {
  '_+_': arithmetic.add,
  '_-_': arithmetic.subtract,
  '_*_': arithmetic.multiply,
  '_/_': arithmetic.divide,
  '_%_': arithmetic.modulo,
  '_<_': arithmetic.relation('_<_', (order) => order < 0),
  '_<=_': arithmetic.relation('_<=_', (order) => order <= 0),
  '_>_': arithmetic.relation('_>_', (order) => order > 0),
  '_>=_': arithmetic.relation('_>=_', (order) => order >= 0),
  '@in': arithmetic.contains,
  in: arithmetic.contains,
  _in_: arithmetic.contains,
}

/** True for `or` and `orValue`, which do not always evaluate their argument. */
export function isAlternative(fn: string): fn is 'or' | 'orValue' {
  return fn === 'or' || fn === 'orValue'
}

/**
 * The other built-in operators. They must be listed: `@sortByAssociatedKeys` looks like one but is
 * a library function.
 */
const OPERATORS = [
  '_&&_',
  '_||_',
  '_?_:_',
  '_==_',
  '_!=_',
  '_[_]',
  '_[?_]',
  '_?._',
  '@not_strictly_false',
]

/** True for a function that the planner implements itself, so it is in no library. */
export function isBuiltIn(fn: string): boolean {
  return (
    OPERATORS.includes(fn) ||
    Object.hasOwn(UNARY, fn) ||
    Object.hasOwn(BINARY, fn) ||
    isAlternative(fn)
  )
}

/** A unary operator. An error operand is propagated, and the call is still charged. */
export function unaryStep(run: Unary, arg: Step, cost: CallCost): Step {
  const flat = cost === one
  return (frame) => {
    const a = arg(frame)
    const result = a instanceof CelError ? a : run(a, frame)
    if (flat) frame.countScan(a)
    frame.spend(flat ? 1 : cost([a], result))
    return result
  }
}

/**
 * A binary operator. Evaluates both operands, propagates the first error, and is always charged.
 */
export function binaryStep(run: Binary, left: Step, right: Step, cost: CallCost): Step {
  const flat = cost === one
  return (frame) => {
    const a = left(frame)
    const b = right(frame)
    const result = a instanceof CelError ? a : b instanceof CelError ? b : run(a, b)
    frame.spend(flat ? 1 : cost([a, b], result))
    return result
  }
}

/** Work units for enumerating one key of a map. */
const KEY_WORK = 500

/**
 * String concatenation. JavaScript engines keep the result as a rope until it is read, so the frame
 * remembers its code point count and `a + b + c + …` is charged without flattening it.
 */
export function concatStep(left: Step, right: Step, cost: CallCost): Step {
  const general = (frame: Frame, a: CelResult, b: CelResult) => {
    const result = a instanceof CelError ? a : b instanceof CelError ? b : arithmetic.add(a, b)
    frame.spend(cost([a, b], result))
    return result
  }
  return (frame) => {
    const a = left(frame)
    const b = right(frame)
    if (typeof a !== 'string' || typeof b !== 'string') return general(frame, a, b)
    // A surrogate pair may span the boundary, and then the counts do not add up.
    if ((b.charCodeAt(0) & 0xfc00) === 0xdc00) return general(frame, a, b)
    const runes = frame.runesOf(a) + frame.runesOf(b)
    frame.spend(scaled(runes, TRAVERSAL))
    return frame.joined(a + b, runes)
  }
}

/** What comparing two values costs. */
export type EqualityCost = (a: CelResult, b: CelResult) => number

/** `a == b`, or `a != b` when `negated`. */
export function equalityStep(left: Step, right: Step, negated: boolean, cost: EqualityCost): Step {
  return (frame) => {
    const a = left(frame)
    const b = right(frame)
    if (typeof a === 'string' && typeof b === 'string') {
      frame.spend(cost(a, b))
      return (a === b) !== negated
    }
    const result = a instanceof CelError ? a : b instanceof CelError ? b : compared(a, b, negated)
    if (isPlainMap(a) || isPlainMap(b)) frame.countWork(KEY_WORK * (getSize(a) + getSize(b)))
    frame.spend(cost(a, b))
    return result
  }
}

function compared(a: CelValue, b: CelValue, negated: boolean): boolean | CelError {
  const equal = equalResult(a, b)
  return negated ? equal !== true : equal
}

/** `a && b` or `a || b`. Short-circuits on the `deciding` value, which also absorbs errors. */
export function logicalStep(terms: readonly Step[], deciding: boolean): Step {
  return (frame) => {
    let error: CelError | undefined
    for (const term of terms) {
      const value = term(frame)
      if (value === deciding) return deciding
      if (typeof value === 'boolean') continue
      if (term !== terms.at(-1) && frame.options.guess?.()) return deciding
      error ??= value instanceof CelError ? value : noSuchOverload()
    }
    return error ?? !deciding
  }
}

/** `@not_strictly_false(a)`: false only for false. */
export function notStrictlyFalseStep(arg: Step): Step {
  return (frame) => {
    const value = arg(frame)
    frame.spend(1)
    return value !== false
  }
}

/** The overload of `orValue` that passes on a value which is not an optional. */
export const LENIENT_OR_VALUE = 'dyn_orValue_dyn'

/** `a.or(b)` and `a.orValue(b)`: free, and `b` is evaluated only when `a` is absent. */
export function alternativeStep(
  fn: 'or' | 'orValue',
  left: Step,
  right: Step,
  isLenient = false,
): Step {
  return (frame) => {
    const value = left(frame)
    if (value instanceof CelError) return value
    if (!(value instanceof Optional)) return isLenient ? value : noSuchOverload(fn)
    if (value.value === undefined) return right(frame)
    return fn === 'orValue' ? value.value : value
  }
}
