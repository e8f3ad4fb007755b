import { CelError, type CelResult, isPlainMap, ownField } from '../values.ts'
import type { Frame } from './frame.ts'
import { missing } from './qualify.ts'

/**
 * A chain of field selections, the most common attribute; `test` when it is the argument of
 * `has()`.
 */
export interface FieldPath {
  names: readonly string[]
  test: boolean
}

/** The slow path: applies the selections from index `from` on to any kind of value. */
export type Apply = (frame: Frame, value: CelResult, from: number) => CelResult

/** The fast path for field selections on plain JSON. Each costs 1, charged together at the end. */
export function fieldPath(
  base: (frame: Frame) => CelResult,
  { names, test }: FieldPath,
  own: number,
  slow: Apply,
): (frame: Frame) => CelResult {
  const last = names.length - 1
  return (frame) => {
    let value = base(frame)
    for (let i = 0; i <= last; i++) {
      if (!isPlainMap(value)) return fallBack(frame, slow, value, i, own)
      // i is within the names.
      const name = names[i] as string
      const next = ownField(value, name)
      if (test && i === last) return paid(frame, i + 1 + own, next !== undefined)
      if (next === undefined) return paid(frame, i + 1 + own, missing(value, name))
      value = next
    }
    return paid(frame, last + 1 + own, value)
  }
}

function paid(frame: Frame, units: number, value: CelResult): CelResult {
  frame.spendUnits(units)
  return value
}

/**
 * Falls back to the slow path at a value that is not a JSON map. That may evaluate a variable, so
 * the cost so far is charged first.
 */
function fallBack(
  frame: Frame,
  slow: Apply,
  value: CelResult,
  from: number,
  own: number,
): CelResult {
  if (value instanceof CelError) return paid(frame, own, value)
  frame.spendUnits(from)
  const found = slow(frame, value, from)
  frame.spend(own)
  return found
}
