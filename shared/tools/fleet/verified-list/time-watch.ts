import { add } from '../../../cel/run/arithmetic.ts'
import { CelError, type CelResult, type CelValue, Duration } from '../../../cel/values.ts'
import {
  comparesTime,
  type Operate,
  replaceTimeOperators,
  replanSelected,
  type TimeOperator,
} from '../../../engine/time/operators.ts'
import type { Engine } from '../../../engine/types.ts'
import { createValidate } from '../../../engine/validate.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { createAuditInstance, type EvaluationPorts } from '../audit/evaluate-pod.ts'
import { HOUR_MS } from './role.ts'

// An entry admits Pods until it expires, so each comparison with the time must keep its result until
// then. The verdict alone would not show that: a policy can pass at both ends and fail between them.
// A change is noted beside the evaluation, because `||` and `exists` would absorb an error.

const NS_PER_MS = 1_000_000n

/** A policy with a comparison that does not keep its result. */
export interface TimeChange {
  policy: string
  /** The last full hour at which the result is still the same, epoch milliseconds. */
  sameUntil: number
}

/** The validate phase, which calls `onChange` for each such comparison that it makes. */
export type WatchedValidate = (onChange: (change: TimeChange) => void) => Engine['validate']

/** Epoch milliseconds. `until` is a full hour. */
interface Span {
  from: number
  until: number
}

/** Like `createAuditValidate`, for entries that expire at the full hour `until` or earlier. */
export function createWatchedValidate(
  policies: readonly CompiledPolicy[],
  ports: Omit<EvaluationPorts, 'signal'>,
  until: number,
): WatchedValidate {
  const span = { from: ports.now(), until }
  const isTimed = policies.some(comparesTime)
  const instance = createAuditInstance(
    policies,
    isTimed ? { ...ports, now: () => span.from } : ports,
  )
  const plain = createValidate(instance)
  if (!isTimed) return () => plain
  return (onChange) => {
    const replan = replaceTimeOperators((each) => watchOperator(each, span, onChange))
    return createValidate(replanSelected(instance, replan))
  }
}

function watchOperator(
  { policy, signs: [left, right], operate }: TimeOperator,
  { from, until }: Span,
  onChange: (change: TimeChange) => void,
): Operate {
  return (a, b) => {
    const operateAt = (time: number) => {
      const [x, y] = [shift(a, left * (time - from)), shift(b, right * (time - from))]
      if (x instanceof CelError) return x
      return y instanceof CelError ? y : operate(x, y)
    }
    const result = operate(a, b)
    let end = until
    while (end > from && toOutcome(operateAt(end)) !== toOutcome(result)) end -= HOUR_MS
    if (end < until) onChange({ policy, sameUntil: end })
    return result
  }
}

function shift(value: CelValue, ms: number): CelResult {
  return ms === 0 ? value : add(value, new Duration(BigInt(Math.round(ms)) * NS_PER_MS))
}

/** A sum is meant to change, but not to overflow. */
function toOutcome(result: CelResult): boolean | 'error' | 'sum' {
  if (typeof result === 'boolean') return result
  return result instanceof CelError ? 'error' : 'sum'
}
