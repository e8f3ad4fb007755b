import { JsonDouble, type JsonValue, stringifyJson } from '../../../json.ts'
import { canonicalBytes } from './base64.ts'
import { canonicalQuantity } from './quantity.ts'
import { canonicalTime } from './time.ts'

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

export function leafOf(base: string): Leaf {
  const leaf = LEAVES[base]
  if (leaf === undefined) throw new TypeError(`the type table has no type ${base}`)
  return leaf
}

/** Go writes a whole float without a fraction. */
function float64(value: JsonValue): JsonValue | undefined {
  if (value instanceof JsonDouble) return Number.isSafeInteger(value.value) ? value.value : value
  return typeof value === 'number' || typeof value === 'bigint' ? value : undefined
}
