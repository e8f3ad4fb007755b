import { fromUtf8, utf8 } from '../../bytes.ts'
import type { JsonDouble } from '../../json.ts'
import { checkedInt, checkedUint } from '../run/arithmetic.ts'
import {
  any,
  bool,
  bytes,
  double,
  duration,
  int,
  type Library,
  overload,
  string,
  timestamp,
  uint,
} from '../run/implementation.ts'
import { durationToString, timestampToString } from '../time-text.ts'
import {
  CelError,
  type CelResult,
  type CelValue,
  INT_MAX,
  INT_MIN,
  normalInt,
  TypeValue,
  double as toDouble,
  toNumber,
  typeName,
  UINT_MAX,
  Uint,
} from '../values.ts'
import * as time from './time.ts'

const same = <T extends CelValue>(value: T): T => value

/** Type conversions, and the accessors of timestamps and durations. */
export const conversions: Library = {
  bool_to_bool: overload('bool', [bool], same),
  bytes_to_bytes: overload('bytes', [bytes], same),
  double_to_double: overload('double', [double], same),
  to_dyn: overload('dyn', [any], same),
  duration_to_duration: overload('duration', [duration], same),
  int64_to_int64: overload('int', [int], same),
  string_to_string: overload('string', [string], same),
  bool_to_string: overload('string', [bool], String),
  int64_to_string: overload('string', [int], String),
  uint64_to_string: overload('string', [uint], (value) => String(value.value)),
  timestamp_to_timestamp: overload('timestamp', [timestamp], same),
  type: overload('type', [any], (value) => new TypeValue(typeName(value))),
  uint64_to_uint64: overload('uint', [uint], same),
  string_to_bool: overload('bool', [string], stringToBool),
  string_to_bytes: overload('bytes', [string], stringToBytes),
  int64_to_double: overload('double', [int], intToDouble),
  string_to_double: overload('double', [string], stringToDouble),
  uint64_to_double: overload('double', [uint], uintToDouble),
  int64_to_duration: overload('duration', [int], time.intToDuration),
  string_to_duration: overload('duration', [string], time.parseDuration),
  double_to_int64: overload('int', [double], doubleToInt),
  duration_to_int64: overload('int', [duration], time.durationToInt),
  string_to_int64: overload('int', [string], stringToInt),
  timestamp_to_int64: overload('int', [timestamp], time.timestampToInt),
  uint64_to_int64: overload('int', [uint], uintToInt),
  bytes_to_string: overload('string', [bytes], bytesToString),
  double_to_string: overload('string', [double], doubleToString),
  duration_to_string: overload('string', [duration], durationToString),
  timestamp_to_string: overload('string', [timestamp], timestampToString),
  int64_to_timestamp: overload('timestamp', [int], time.intToTimestamp),
  string_to_timestamp: overload('timestamp', [string], time.parseTimestamp),
  double_to_uint64: overload('uint', [double], doubleToUint),
  int64_to_uint64: overload('uint', [int], intToUint),
  string_to_uint64: overload('uint', [string], stringToUint),
  ...time.accessors,
}

function conversionError(from: string, to: string): CelError {
  return new CelError(`type conversion error from '${from}' to '${to}'`)
}

/** `bool("true")`: the spellings Go's ParseBool takes. */
function stringToBool(text: string): CelResult {
  if (['1', 't', 'T', 'true', 'TRUE', 'True'].includes(text)) return true
  if (['0', 'f', 'F', 'false', 'FALSE', 'False'].includes(text)) return false
  return conversionError('string', 'bool')
}

function stringToBytes(text: string): Uint8Array {
  return utf8(text)
}

/** Decodes UTF-8; invalid bytes are an error. */
export function bytesToString(value: Uint8Array): CelResult {
  try {
    return fromUtf8(value)
  } catch {
    return new CelError('invalid UTF-8 in bytes, cannot convert to string')
  }
}

/** An int as a double, rounded to the nearest. */
function intToDouble(value: number | bigint): number | JsonDouble {
  return toDouble(Number(value))
}

/** A uint as a double, rounded to the nearest. */
function uintToDouble(value: Uint): number | JsonDouble {
  return toDouble(Number(value.value))
}

const DECIMAL = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i
const HEX_FLOAT = /^([+-]?)0x([0-9a-f]*)(?:\.([0-9a-f]*))?p([+-]?\d+)$/i
const SPECIAL = /^([+-]?)(inf|infinity)$/i

/** `double("1e3")`: what Go's ParseFloat takes; out of range is an error. */
function stringToDouble(text: string): CelResult {
  const value = parseFloatText(text)
  return value === undefined ? conversionError('string', 'double') : toDouble(value)
}

function parseFloatText(text: string): number | undefined {
  if (/^nan$/i.test(text)) return Number.NaN
  const special = SPECIAL.exec(text)
  if (special !== null) return special[1] === '-' ? -Infinity : Infinity
  const value = DECIMAL.test(text) ? Number(text) : hexFloat(text)
  return value === undefined || Number.isFinite(value) ? value : undefined
}

function hexFloat(text: string): number | undefined {
  const parts = HEX_FLOAT.exec(text)
  const [, sign, whole = '', fraction = '', exponent] = parts ?? []
  if (parts === null || whole.length + fraction.length === 0) return undefined
  const mantissa = Number(BigInt(`0x${whole}${fraction}`))
  const value = mantissa * 2 ** (Number(exponent) - 4 * fraction.length)
  return sign === '-' ? -value : value
}

/** Truncates a double to an int. Values at or beyond the bounds of int64 overflow. */
function doubleToInt(value: number | JsonDouble): CelResult {
  const number = toNumber(value)
  if (!(number > -(2 ** 63) && number < 2 ** 63)) return new CelError('integer overflow')
  return normalInt(BigInt(Math.trunc(number)))
}

/** Truncates a double to a uint. */
function doubleToUint(value: number | JsonDouble): CelResult {
  const number = toNumber(value)
  if (!(number >= 0 && number < 2 ** 64)) return new CelError('unsigned integer overflow')
  return new Uint(BigInt(Math.trunc(number)))
}

/** Digits of the largest uint. */
const MAX_DIGITS = 20

/** Strips leading zeros; undefined for non-digits or more digits than any 64-bit integer has. */
function significantDigits(text: string): string | undefined {
  if (!/^\d+$/.test(text)) return undefined
  const digits = text.replace(/^0+(?=.)/, '')
  return digits.length > MAX_DIGITS ? undefined : digits
}

/** `int("-12")`: decimal digits with an optional sign. */
function stringToInt(text: string): CelResult {
  const digits = significantDigits(text.replace(/^[+-]/, ''))
  if (digits === undefined) return conversionError('string', 'int')
  const value = BigInt(text.startsWith('-') ? `-${digits}` : digits)
  if (value < INT_MIN || value > INT_MAX) return conversionError('string', 'int')
  return normalInt(value)
}

/** `uint("12")`: decimal digits. */
function stringToUint(text: string): CelResult {
  const digits = significantDigits(text)
  const value = digits === undefined ? -1n : BigInt(digits)
  return value < 0n || value > UINT_MAX ? conversionError('string', 'uint') : new Uint(value)
}

function uintToInt(value: Uint): CelResult {
  return checkedInt(value.value)
}

function intToUint(value: number | bigint): CelResult {
  return checkedUint(BigInt(value))
}

/** Formats as Go's `FormatFloat(value, 'g', -1, 64)`: exponents below 1e-4 and from 1e6 on. */
export function doubleToString(value: number | JsonDouble): string {
  return formatDouble(toNumber(value), 1e6)
}

/** A double in shortest digits, in exponent form below 1e-4 and from `exponentFrom` on. */
function formatDouble(value: number, exponentFrom: number): string {
  if (Number.isNaN(value)) return 'NaN'
  if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf'
  if (Object.is(value, -0)) return '-0'
  const magnitude = Math.abs(value)
  if (magnitude === 0 || (magnitude >= 1e-4 && magnitude < exponentFrom)) return String(value)
  const [mantissa, exponent = '+0'] = value.toExponential().split('e')
  return `${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, '0')}`
}
