import { JsonDouble } from '../../json.ts'
import {
  type CelValue,
  Duration,
  isList,
  isMap,
  Message,
  mapSize,
  Timestamp,
  Uint,
} from '../values.ts'
import { TIMESTAMP_MIN } from './arithmetic.ts'

/**
 * True for a type's zero value: false, 0, "", empty, null and, as in Go, the timestamp at the start
 * of year 1. Never true for an optional.
 */
export function isZero(value: CelValue): boolean {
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
