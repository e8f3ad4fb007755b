import { overload } from '../../cel/run/implementation.ts'
import { CelError, type CelValue, Duration, Timestamp } from '../../cel/values.ts'
import { COMPARISONS } from '../../policy/analysis/time.ts'
import { type Operate, type Replan, replaceTimeOperators, type TimeOperator } from './operators.ts'

const NS_PER_MS = 1_000_000n

/** The one moment at which a comparison with the time changes its result. */
export interface Turn {
  policy: string
  /** Epoch milliseconds. */
  at: number
  hasPassed: boolean
  /** The age that the comparison allows a date, in milliseconds. It is absent if it sets none. */
  limitMs: number | undefined
}

/**
 * Lets policies run at the time `now`, and adds to `turns` each comparison that they make with it.
 * One for which `isTurned` holds gets the result from the other side of its turn.
 */
export function watchTurns(now: number, turns: Turn[], isTurned: (turn: Turn) => boolean): Replan {
  const nowNs = BigInt(Math.floor(now)) * NS_PER_MS
  // A limit is often no literal, so it is measured: from the date that a sum has, to the turn.
  const dates = new WeakMap<Timestamp | Duration, Timestamp>()
  const findDate = (value: CelValue, sign: number) => {
    if (!isTime(value)) return undefined
    return dates.get(value) ?? (sign === 0 && value instanceof Timestamp ? value : undefined)
  }
  const replace =
    ({ policy, name, signs: [left, right], operate }: TimeOperator): Operate =>
    (a, b) => {
      const result = operate(a, b)
      if (result instanceof CelError || !isTime(a) || !isTime(b)) return result
      const date = findDate(a, left) ?? findDate(b, right)
      if (!COMPARISONS.includes(name)) {
        if (date && isTime(result)) dates.set(result, date)
        return result
      }
      if (left === right) return result
      const atNs = nowNs - (a.ns - b.ns) / BigInt(left - right)
      const limitMs = date && atNs > date.ns ? Number((atNs - date.ns) / NS_PER_MS) : undefined
      const resultInTheEnd = name.includes('>') === left > right
      const at = Number(atNs / NS_PER_MS)
      const turn = { policy, at, hasPassed: result === resultInTheEnd, limitMs }
      turns.push(turn)
      return isTurned(turn) ? !result : result
    }
  const functions = { time_now: overload('time.now', [], () => new Timestamp(nowNs)) }
  return replaceTimeOperators(replace, functions)
}

function isTime(value: unknown): value is Timestamp | Duration {
  return value instanceof Timestamp || value instanceof Duration
}
