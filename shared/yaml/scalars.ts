import { fromBase64, fromUtf8 } from '../bytes.ts'
import { type JsonValue, parseJson } from '../json.ts'
import { fail, type Scalar, STANDARD_TAG } from './syntax.ts'

// Scalars are resolved as by kubectl's YAML library, which follows YAML 1.1 with rules of its own.

/** A scalar in Go's terms: a bigint is an int64 or a uint64, and a number is a float64. */
type Resolved = string | bigint | number | boolean | null

const MAX_INT64 = 2n ** 63n - 1n
const MAX_UINT64 = 2n ** 64n - 1n

/** Resolves a scalar as Go does. Throws `YamlError`. */
export function resolve(node: Scalar): Resolved {
  const { text } = node
  const tag = node.tag?.startsWith(STANDARD_TAG) ? node.tag.slice(STANDARD_TAG.length) : node.tag
  switch (tag) {
    case undefined:
      return node.isPlain ? plain(text) : text
    case 'int':
    case 'bool':
    case 'null':
    case 'float':
      return tagged(node, tag, plain(text))
    case 'binary':
      return binary(node, text)
    default:
      return text
  }
}

function tagged(node: Scalar, tag: string, value: Resolved): Resolved {
  if (tag === 'float' && typeof value === 'bigint' && value <= MAX_INT64) return Number(value)
  if (getKind(value) !== tag) fail(node.start, `cannot decode ${getKind(value)} as ${tag}`)
  return value
}

function getKind(value: Resolved): string {
  if (value === null) return 'null'
  switch (typeof value) {
    case 'bigint':
      return 'int'
    case 'number':
      return 'float'
    case 'boolean':
      return 'bool'
    default:
      return 'str'
  }
}

function binary(node: Scalar, text: string): string {
  const bytes = fromBase64(text.replaceAll(/\s/g, ''))
  if (bytes === undefined) fail(node.start, 'not base64')
  try {
    return fromUtf8(bytes)
  } catch {
    // kubectl would silently replace such bytes, which nobody can have meant.
    return fail(node.start, 'binary that is not UTF-8 text')
  }
}

/** Every spelling of a word in small letters, with a capital, and in capitals. */
function spelled(words: string, value: Resolved): [string, Resolved][] {
  return words.split(' ').flatMap((word): [string, Resolved][] => {
    const capital = word.charAt(0).toUpperCase() + word.slice(1)
    return [word, capital, word.toUpperCase()].map((each) => [each, value])
  })
}

const WORDS: ReadonlyMap<string, Resolved> = new Map([
  ...spelled('y yes true on', true),
  ...spelled('n no false off', false),
  ...spelled('null', null),
  ['', null],
  ['~', null],
  ...['.inf', '.Inf', '.INF'].flatMap((word): [string, Resolved][] => [
    [word, Number.POSITIVE_INFINITY],
    [`+${word}`, Number.POSITIVE_INFINITY],
    [`-${word}`, Number.NEGATIVE_INFINITY],
  ]),
  ...['.nan', '.NaN', '.NAN'].map((word): [string, Resolved] => [word, Number.NaN]),
])

/** Numbers, and all of `WORDS`. */
const MAY_BE_NO_STRING = /^(?:[-+.0-9~]|[ynotf][a-z]{0,4}$|$)/i
/** Go also takes a sign after `0b`, as in `0b-1`. */
const INTEGER = /^(?:[-+]?(?:0[xX][0-9a-fA-F]+|0[oO]?[0-7]+|0[bB][01]+|0|[1-9][0-9]*)|0b[-+][01]+)$/
const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/

/** An integer of 64 bits has at most this many digits in any base, apart from leading zeros. */
const MAX_DIGITS = 64

function plain(text: string): Resolved {
  if (!MAY_BE_NO_STRING.test(text)) return text
  const word = WORDS.get(text)
  if (word !== undefined) return word
  if (!/^[-+.0-9]/.test(text)) return text
  // After a leading dot, an underscore has to stand between two digits.
  const digits = text.replaceAll(text.startsWith('.') ? /(?<=\d)_(?=\d)/g : /_/g, '')
  const integer = INTEGER.test(digits) ? toInteger(digits) : undefined
  if (integer !== undefined) return integer
  // A longer integer is a float if it has only decimal digits, and otherwise text.
  const float = FLOAT.test(digits) ? Number(digits) : Number.NaN
  return Number.isFinite(float) ? float : text
}

/** Returns undefined unless the integer fits an int64, or has no sign and fits a uint64. */
function toInteger(text: string): bigint | undefined {
  const [sign = ''] = /[-+]/.exec(text) ?? []
  const [, base = '', digits = ''] = /^(0[box]?)?0*(.*)$/i.exec(text.replace(sign, '')) ?? []
  if (digits.length > MAX_DIGITS) return undefined
  // `017` is octal here, and BigInt needs the `0o` prefix for that.
  const size = BigInt(`${base === '0' ? '0o' : base}0${digits}`)
  if (sign === '-') return size <= MAX_INT64 + 1n ? -size : undefined
  return size <= (sign === '' ? MAX_UINT64 : MAX_INT64) ? size : undefined
}

/** Returns the name that a key has in the JSON, or undefined if kubectl refuses the key. */
export function toKey(value: Resolved): string | undefined {
  if (value === null || (typeof value === 'bigint' && value > MAX_INT64)) return undefined
  return typeof value === 'number' ? formatFloat32(Math.fround(value)) : String(value)
}

/** Writes the fewest digits that identify a float32, in the layout of Go's `%g`. */
function formatFloat32(value: number): string {
  if (Number.isNaN(value)) return '.nan'
  if (!Number.isFinite(value)) return value > 0 ? '.inf' : '-.inf'
  if (Object.is(value, -0)) return '-0'
  let decimals = 0
  while (Math.fround(Number(value.toExponential(decimals))) !== value) decimals++
  const text = value.toExponential(decimals)
  const exponent = Number(text.split('e')[1])
  return exponent < -4 || exponent >= 6 ? text.replace(/(?<=e.)\d$/, '0$&') : String(Number(text))
}

const SMALL_INTEGER = /^[1-9][0-9]{0,14}$/

/** Mimics a round trip through Go's JSON, which turns a whole float into an int. Throws `YamlError`. */
export function toJsonValue(node: Scalar): JsonValue {
  const value = resolve(node)
  if (typeof value !== 'bigint' && typeof value !== 'number') return value
  if (SMALL_INTEGER.test(node.text)) return Number(value)
  if (!Number.isFinite(Number(value))) fail(node.start, `${node.text} is not a JSON number`)
  // JavaScript writes a float as Go's JSON does: with the fewest digits, and an exponent from 1e21.
  return parseJson(String(value))
}

/** True if kubectl takes a text without quotes for a string. */
export function isPlainString(text: string): boolean {
  return plain(text) === text
}
