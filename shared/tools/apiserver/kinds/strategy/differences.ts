import { type JsonValue, stringifyJson } from '../../../../json.ts'
import { findChanges } from '../../changes.ts'
import type { ObjectChange } from '../../trace.ts'
import { compareAmounts } from './pod-spec.ts'

const QUANTITY_PATH =
  /(^|\.)(resources\.(limits|requests)[.[]|overhead[.[]|(emptyDir\.sizeLimit|resourceFieldRef\.divisor)$)/

/**
 * The fields that differ, a line for each side; empty if none does. Quantities compare by value. It
 * stands in for the diff of internal Go types that the API server appends to some messages.
 */
export function describeDifferences(old: JsonValue, now: JsonValue): string {
  const lines = ({ path, before, after }: ObjectChange) => [
    ...(before === undefined ? [] : [`- ${path}: ${stringifyJson(before)}`]),
    ...(after === undefined ? [] : [`+ ${path}: ${stringifyJson(after)}`]),
  ]
  return findChanges(old, now)
    .filter((change) => !isRespelled(change))
    .flatMap(lines)
    .join('\n')
}

function isRespelled({ path, before, after }: ObjectChange): boolean {
  return (
    typeof before === 'string' &&
    typeof after === 'string' &&
    QUANTITY_PATH.test(path) &&
    compareAmounts(before, after) === 0
  )
}
