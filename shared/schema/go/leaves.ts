import { toBase64 } from '../../bytes.ts'
import { JsonDouble, type JsonValue, stringifyJson } from '../../json.ts'
import { DecodeError } from '../types.ts'
import { canonicalQuantity } from './quantity.ts'

/** A piece of Go's layout, what it matches, and the name and range of its number. */
type Piece = readonly [layout: string, pattern: RegExp, range?: readonly [string, number, number]]

const DATE_AND_CLOCK: readonly Piece[] = [
  ['2006', /^\d{4}/],
  ['-', /^-/],
  ['01', /^\d\d/, ['month', 1, 12]],
  ['-', /^-/],
  ['02', /^\d\d/],
  ['T', /^T/],
  ['15', /^\d\d?/, ['hour', 0, 23]],
  [':', /^:/],
  ['04', /^\d\d/, ['minute', 0, 59]],
  [':', /^:/],
  ['05', /^\d\d/, ['second', 0, 59]],
]
const ZONE: Piece = ['Z07:00', /^(Z|[+-]([01]\d|2[0-3]):[0-5]\d)/]
const LAYOUTS: Readonly<Record<0 | 6, readonly Piece[]>> = {
  0: [...DATE_AND_CLOCK, ['', /^([.,]\d+)?/], ZONE],
  6: [...DATE_AND_CLOCK, ['.000000', /^[.,]\d{6}/], ZONE],
}
/** Most times are canonical, and valid whatever the month. */
const PLAIN_TIME = /^2\d{3}-(0[1-9]|1[0-2])-(0[1-9]|1\d|2[0-8])T([01]\d|2[0-3])(:[0-5]\d){2}Z$/
const ZERO_TIME = /^0001-01-01T00:00:00(\.0+)?Z$/

/** A Time or MicroTime in UTC; null for Go's zero time. Throws `DecodeError`. */
function canonicalTime(text: string, fractionDigits: 0 | 6): string | null {
  if (fractionDigits === 0 && PLAIN_TIME.test(text)) return text
  const pieces = split(text, LAYOUTS[fractionDigits])
  const [year, , month, , day, , hour = '', , minute, , second, fraction = '', zone] = pieces
  const date = `${year}-${month}-${day}`
  if (new Date(date).getUTCDate() !== Number(day)) throw timeError(text, ': day out of range')
  const instant = new Date(`${date}T${hour.padStart(2, '0')}:${minute}:${second}${zone}`)
  const kept = fractionDigits === 0 ? '' : fraction.replace(',', '.')
  const utc = instant.toISOString().replace('.000', kept)
  if (/^[+-]/.test(utc)) throw timeError(text, ': year out of range')
  return ZERO_TIME.test(utc) ? null : utc
}

function split(text: string, layout: readonly Piece[]): string[] {
  let rest = text
  const pieces = layout.map(([name, pattern, range]) => {
    const piece = pattern.exec(rest)?.[0]
    if (piece === undefined) {
      const whole = layout.map(([each]) => each).join('')
      throw timeError(text, ` as "${whole}": cannot parse ${JSON.stringify(rest)} as "${name}"`)
    }
    if (range && (Number(piece) < range[1] || Number(piece) > range[2])) {
      throw timeError(text, `: ${range[0]} out of range`)
    }
    rest = rest.slice(piece.length)
    return piece
  })
  if (rest !== '') throw timeError(text, `: extra text: ${JSON.stringify(rest)}`)
  return pieces
}

function timeError(text: string, cause: string): DecodeError {
  return new DecodeError(`parsing time ${JSON.stringify(text)}${cause}`)
}

const isByte = (value: JsonValue) => typeof value === 'number' && (value & 0xff) === value

/** A `[]byte` in base64. Go also takes line breaks, stray bits at the end, and a list of numbers. */
function canonicalBytes(value: JsonValue): string | undefined {
  if (Array.isArray(value) && value.every(isByte)) return toBase64(Uint8Array.from(value, Number))
  if (typeof value !== 'string') return undefined
  const text = value.replace(/[\r\n]/g, '')
  const offset = errorOffset(text, value)
  if (offset !== undefined) throw new DecodeError(`illegal base64 data at input byte ${offset}`)
  return text.slice(0, -4) + btoa(atob(text.slice(-4)))
}

/** `text` is `written` without its line breaks. */
function errorOffset(text: string, written: string): number | undefined {
  const end = text.search(/[^A-Za-z0-9+/]|$/)
  const leftOver = end % 4
  if (end === text.length) return leftOver === 0 ? undefined : written.length - leftOver
  if (leftOver === 2 && text.slice(end) === '=') return written.length
  const padding = '='.repeat(4 - leftOver)
  const isPadded = leftOver >= 2 && text.startsWith(padding, end)
  let offset = isPadded ? end + padding.length : end
  if (offset === text.length) return undefined
  for (const { index } of written.matchAll(/[\r\n]/g)) if (index <= offset) offset++
  return offset
}

/** How a type without fields is read from JSON and written again. */
interface Leaf {
  /** What null becomes. */
  zero: JsonValue
  /** Undefined for a value of the wrong JSON type. Throws `DecodeError` for malformed text. */
  read(value: JsonValue): JsonValue | undefined
  /** Every value of this JavaScript type is read as it is. */
  plainType?: 'string' | 'boolean'
  /** The type that an error names, if not the field's own. */
  readsAs?: string
  /** A Go struct with a decoder of its own. omitempty does not apply to it. */
  isStruct?: true
  /** Holds any JSON. */
  isRaw?: true
}

const int32 = (value: JsonValue) =>
  typeof value === 'number' && (value | 0) === value ? value | 0 : undefined

const time = (fractionDigits: 0 | 6): Leaf => ({
  zero: null,
  read: (value) => (typeof value === 'string' ? canonicalTime(value, fractionDigits) : undefined),
  readsAs: 'string',
  isStruct: true,
})

const RAW: Leaf = { zero: null, read: (value) => value, isStruct: true, isRaw: true }

const LEAVES: Readonly<Record<string, Leaf>> = {
  string: {
    zero: '',
    plainType: 'string',
    read: (value) => (typeof value === 'string' ? value : undefined),
  },
  bool: {
    zero: false,
    plainType: 'boolean',
    read: (value) => (typeof value === 'boolean' ? value : undefined),
  },
  int32: { zero: 0, read: int32 },
  int64: {
    zero: 0,
    read: (value) => (typeof value === 'bigint' || Number.isSafeInteger(value) ? value : undefined),
  },
  float64: { zero: 0, read: float64 },
  '[]byte': { zero: null, read: canonicalBytes },
  'intstr.IntOrString': {
    zero: 0,
    read: (value) => (typeof value === 'string' ? value : int32(value)),
    readsAs: 'int32',
    isStruct: true,
  },
  'resource.Quantity': {
    zero: '0',
    // The decoder trims the JSON text without unescaping it, so a space is dropped but `\n` is not.
    read: (value) => canonicalQuantity(stringifyJson(value).replace(/^"|"$/g, '').trim()),
    isStruct: true,
  },
  'meta/v1.Time': time(0),
  'meta/v1.MicroTime': time(6),
  'meta/v1.FieldsV1': RAW,
  'runtime.RawExtension': RAW,
  'apiextensions/v1.JSON': RAW,
}

export function getLeaf(base: string): Leaf {
  const leaf = LEAVES[base]
  if (leaf === undefined) throw new TypeError(`the type table has no type ${base}`)
  return leaf
}

/** Go writes a whole float without a fraction. */
function float64(value: JsonValue): JsonValue | undefined {
  if (value instanceof JsonDouble) return Number.isSafeInteger(value.value) ? value.value : value
  return typeof value === 'number' || typeof value === 'bigint' ? value : undefined
}
