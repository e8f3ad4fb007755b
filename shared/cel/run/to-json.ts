import { toBase64 } from '../../bytes.ts'
import { JsonDouble, type JsonValue } from '../../json.ts'
import { durationToString, timestampToString } from '../time-text.ts'
import {
  CelError,
  CelMap,
  CelObject,
  type CelValue,
  Duration,
  debugText,
  isList,
  Message,
  mapEntries,
  normalInt,
  Opaque,
  Optional,
  Timestamp,
  typeName,
  Uint,
} from '../values.ts'
import { countWork } from './frame.ts'

/**
 * The largest result, in string characters plus nodes. Shared references can make a small value
 * expand exponentially.
 */
const MAX_SIZE = 4_000_000

/** The remaining size allowance. */
interface Room {
  left: number
}

/**
 * Converts a value to JSON: bytes to base64; timestamps, durations and map keys to strings; a uint
 * to an integer; an opaque value to its key; an empty optional to null. Plain JSON is valid input.
 * Type values and oversized results are errors.
 */
export function toJson(value: CelValue): JsonValue | CelError {
  return convert(value, { left: MAX_SIZE })
}

function convert(value: CelValue, room: Room): JsonValue | CelError {
  room.left -= typeof value === 'string' ? value.length + 1 : 1
  if (room.left < 0) return new CelError('the value is too large for JSON')
  countWork(PART_WORK)
  return typeof value === 'object' ? objectToJson(value, room) : value
}

/** Work units for converting one node. */
const PART_WORK = 100

function objectToJson(value: CelValue & (object | null), room: Room): JsonValue | CelError {
  if (value === null || value instanceof JsonDouble) return value
  if (isList(value)) return listToJson(value, room)
  if (value instanceof Uint8Array) return convert(toBase64(value), room)
  if (value instanceof CelMap || !(value instanceof CelObject)) return mapToJson(value, room)
  if (value instanceof Uint) return normalInt(value.value)
  if (value instanceof Timestamp) return timestampToString(value)
  if (value instanceof Duration) return durationToString(value)
  if (value instanceof Opaque) return value.key
  if (value instanceof Optional) {
    return value.value === undefined ? null : convert(value.value, room)
  }
  if (value instanceof Message) return fieldsToJson(value.fields, room)
  return new CelError(`no JSON for a value of type ${typeName(value)}`)
}

function listToJson(values: Iterable<CelValue>, room: Room): JsonValue | CelError {
  const out: JsonValue[] = []
  for (const value of values) {
    const json = convert(value, room)
    if (json instanceof CelError) return json
    out.push(json)
  }
  return out
}

function mapToJson(map: CelMap | { [key: string]: CelValue }, room: Room): JsonValue | CelError {
  const entries = Array.from(mapEntries(map), ([key, value]): [string, CelValue] => [
    debugText(key),
    value,
  ])
  return fieldsToJson(entries, room)
}

function fieldsToJson(entries: Iterable<[string, CelValue]>, room: Room): JsonValue | CelError {
  const out: [string, JsonValue][] = []
  for (const [key, value] of entries) {
    const json = convert(value, room)
    if (json instanceof CelError) return json
    out.push([key, json])
  }
  // fromEntries defines own properties, so `__proto__` is a key like any other.
  return Object.fromEntries(out)
}
