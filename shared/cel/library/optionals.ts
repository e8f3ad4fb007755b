import { JsonDouble } from '../../json.ts'
import { TIMESTAMP_MIN } from '../run/arithmetic.ts'
import { any, type Library, list, optional, overload } from '../run/implementation.ts'
import {
  CelError,
  type CelValue,
  Duration,
  isList,
  isMap,
  Message,
  mapSize,
  NONE,
  Optional,
  Timestamp,
  Uint,
} from '../values.ts'

const none = () => NONE
const of = (value: CelValue) => new Optional(value)

function first(values: CelValue[]): Optional {
  const [value] = values
  return value === undefined ? NONE : new Optional(value)
}

function last(values: CelValue[]): Optional {
  const value = values.at(-1)
  return value === undefined ? NONE : new Optional(value)
}

/** The values of a list of optionals, skipping the empty ones. */
function unwrap(values: CelValue[]) {
  const out: CelValue[] = []
  for (const value of values) {
    if (!(value instanceof Optional)) return new CelError('value is not an optional')
    if (value.value !== undefined) out.push(value.value)
  }
  return out
}

/** Optional values. `or` and `orValue` short-circuit, so they are built into the planner. */
export const optionals: Library = {
  optional_none: overload('optional.none', [], none),
  optional_of: overload('optional.of', [any], of),
  optional_ofNonZeroValue: overload('optional.ofNonZeroValue', [any], (value) =>
    isZero(value) ? NONE : new Optional(value),
  ),
  optional_hasValue: overload('hasValue', [optional], (value) => value.value !== undefined),
  optional_value: overload('value', [optional], (value) => value.value ?? absent(value)),
  optional_unwrap: overload('optional.unwrap', [list], unwrap),
  optional_unwrapOpt: overload('unwrapOpt', [list], unwrap),
  list_first: overload('first', [list], first),
  list_last: overload('last', [list], last),
}

/** The value of a present optional, which may itself be null, or the error of an absent one. */
function absent(value: Optional) {
  return value.value === undefined ? new CelError('optional.none() dereference') : value.value
}

/**
 * True for a type's zero value: false, 0, "", empty, null and, as in Go, the timestamp at the start
 * of year 1. Never true for an optional.
 */
function isZero(value: CelValue): boolean {
  if (value === null || value === false || value === '') return true
  if (typeof value === 'number' || typeof value === 'bigint') return Number(value) === 0
  if (value instanceof JsonDouble) return value.value === 0
  if (value instanceof Uint) return value.value === 0n
  if (isList(value) || value instanceof Uint8Array) return value.length === 0
  if (value instanceof Duration) return value.ns === 0n
  if (value instanceof Timestamp) return value.ns === TIMESTAMP_MIN
  if (value instanceof Message) return value.fields.size === 0
  return typeof value === 'object' && isMap(value) && mapSize(value) === 0
}
