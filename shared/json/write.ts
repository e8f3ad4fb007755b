import { escapeCharacter } from '../text.ts'
import { isJsonObject, JsonDouble, type JsonValue } from './value.ts'

/** Writes compact JSON that `parseJson` reads back exactly, bigint and JsonDouble included. */
export function stringifyJson(value: JsonValue): string {
  return isOrdinary(value) ? JSON.stringify(value) : write(value, Object.keys, JSON.stringify)
}

/** True when the platform's much faster writer gives the same text as `write`. */
function isOrdinary(value: JsonValue): boolean {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true
  if (typeof value !== 'object') return Number.isSafeInteger(value) && !Object.is(value, -0)
  if (Array.isArray(value)) return value.every(isOrdinary)
  return Object.getPrototypeOf(value) === Object.prototype && Object.values(value).every(isOrdinary)
}

/** Compact JSON text with sorted keys: equal values have one text, so it can be hashed. */
export function canonicalJson(value: JsonValue): string {
  return write(value, sortedKeys, JSON.stringify)
}

/** Writes JSON as Go does for a map: keys sorted, and `<>&`, U+2028 and U+2029 escaped. */
export function goJson(value: JsonValue): string {
  return write(value, sortedKeys, goJsonString)
}

/** JSON text as Go's encoder writes a struct: like `goJson`, but in member order. */
export function goJsonInOrder(value: JsonValue): string {
  return write(value, Object.keys, goJsonString)
}

/** A string as Go's JSON encoder writes it. */
export function goJsonString(text: string): string {
  if (/^[\w ./:-]*$/.test(text)) return `"${text}"`
  return JSON.stringify(text.toWellFormed()).replace(/[<>&\u2028\u2029]/g, escapeCharacter)
}

function sortedKeys(object: object): string[] {
  return Object.keys(object).sort()
}

function write(
  value: JsonValue,
  keys: (object: object) => string[],
  quote: (text: string) => string,
): string {
  if (value === null || typeof value === 'boolean' || typeof value === 'bigint') return `${value}`
  if (typeof value === 'string') return quote(value)
  if (typeof value === 'number') {
    return Number.isSafeInteger(value) ? writeInteger(value) : writeDouble(value)
  }
  if (value instanceof JsonDouble) return writeDouble(value.value)
  if (Array.isArray(value)) return `[${value.map((item) => write(item, keys, quote)).join(',')}]`
  if (!isJsonObject(value)) throw new TypeError(`not a JSON value: ${typeof value}`)
  const members = keys(value).map(
    (key) => `${quote(key)}:${write(value[key] as JsonValue, keys, quote)}`,
  )
  return `{${members.join(',')}}`
}

function writeInteger(value: number): string {
  return Object.is(value, -0) ? '-0' : `${value}`
}

function writeDouble(value: number): string {
  if (!Number.isFinite(value)) throw new TypeError(`not a JSON number: ${value}`)
  const text = writeInteger(value)
  return /[.e]/.test(text) ? text : `${text}.0`
}
