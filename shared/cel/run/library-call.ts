import { CelError, type CelResult, type CelValue } from '../values.ts'
import { type CallCost, one } from './cost/standard.ts'
import { type Frame, noSuchOverload, type Step } from './frame.ts'
import { any, callWith, type Implementation, invoke } from './implementation.ts'

/** A call of a library function that has one implementation and up to two arguments. */
export function boundStep(impl: Implementation, args: readonly Step[], cost: CallCost): Step {
  const [first, second] = args
  if (first === undefined) return nullaryBound(impl, cost)
  return second === undefined
    ? unaryBound(impl, first, cost)
    : binaryBound(impl, first, second, cost)
}

function nullaryBound(impl: Implementation, cost: CallCost): Step {
  return (frame) => {
    const result = invoke(impl, [], frame)
    frame.spend(cost([], result))
    return result
  }
}

function unaryBound(impl: Implementation, arg: Step, cost: CallCost): Step {
  const [guard = any] = impl.args ?? []
  const flat = cost === one
  // The guard establishes the type of the parameter.
  const call = impl.call as unknown as (a: CelValue, frame: Frame) => CelResult
  return (frame) => {
    const a = arg(frame)
    const result =
      a instanceof CelError ? a : guard(a) ? call(a, frame) : callOrFail(impl, [a], frame)
    frame.spend(flat ? 1 : cost([a], result))
    return result
  }
}

function callOrFail(impl: Implementation, args: readonly CelValue[], frame: Frame): CelResult {
  const result = callWith(impl, args, frame)
  return result === undefined ? noSuchOverload(impl.fn, ...args) : result
}

function binaryBound(impl: Implementation, left: Step, right: Step, cost: CallCost): Step {
  const [guardA = any, guardB = any] = impl.args ?? []
  const flat = cost === one
  // The guards establish the types of the parameters.
  const call = impl.call as unknown as (a: CelValue, b: CelValue, frame: Frame) => CelResult
  const run = (a: CelValue, b: CelValue, frame: Frame) =>
    guardA(a) && guardB(b) ? call(a, b, frame) : callOrFail(impl, [a, b], frame)
  return (frame) => {
    const a = left(frame)
    const b = right(frame)
    const result = a instanceof CelError ? a : b instanceof CelError ? b : run(a, b, frame)
    if (flat) frame.countScan(a)
    frame.spend(flat ? 1 : cost([a, b], result))
    return result
  }
}

/**
 * A call that cel-go dispatches as variadic. It stops at the first argument that is an error, and
 * is then charged only if that was the last one. The first candidate that accepts the arguments
 * runs.
 */
export function dispatchStep(
  fn: string,
  candidates: readonly Implementation[],
  args: readonly Step[],
  cost: CallCost,
): Step {
  return (frame) => {
    const values: CelValue[] = []
    for (const arg of args) {
      const value = arg(frame)
      if (value instanceof CelError) {
        if (values.length === args.length - 1) frame.spend(cost([...values, value], value))
        return value
      }
      values.push(value)
    }
    const result = dispatched(fn, candidates, values, frame)
    frame.spend(cost(values, result))
    return result
  }
}

/**
 * An unresolved call of a `singleton` function. It evaluates all arguments and is always charged.
 */
export function singletonStep(
  fn: string,
  candidates: readonly Implementation[],
  args: readonly Step[],
  cost: CallCost,
): Step {
  return (frame) => {
    const values = args.map((arg) => arg(frame))
    const error = values.find((value) => value instanceof CelError)
    // Without an error every result is a value.
    const result = error ?? dispatched(fn, candidates, values as CelValue[], frame)
    frame.spend(cost(values, result))
    return result
  }
}

function dispatched(
  fn: string,
  candidates: readonly Implementation[],
  args: readonly CelValue[],
  frame: Frame,
): CelResult {
  for (const candidate of candidates) {
    const result = callWith(candidate, args, frame)
    if (result !== undefined) return result
  }
  return noSuchOverload(fn, ...args)
}
