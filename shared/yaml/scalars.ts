import type { Node, Scalar } from 'yaml'
import { fromBase64, fromUtf8 } from '../bytes.ts'
import { JsonDouble, type JsonValue, parseJson } from '../json.ts'

/** Scalars as Go's YAML library resolves them: YAML 1.1, with a few rules of its own. */

/** Thrown for a node that has no JSON form. */
export class NotJson extends Error {
  readonly node: Node
  constructor(node: Node, message: string) {
    super(message)
    this.node = node
  }
}

/** A scalar in Go's terms: bigint is an integer of any size, number a float64. */
type Resolved = string | bigint | number | boolean | null

const TAG = 'tag:yaml.org,2002:'

/** Resolves a scalar as Go does. Throws `NotJson`. */
export function resolve(node: Scalar): Resolved {
  // The unquoted text. It differs from the value only for tags that the library always resolves.
  const text = node.source ?? ''
  const tag = node.tag?.startsWith(TAG) ? node.tag.slice(TAG.length) : node.tag
  switch (tag) {
    case undefined:
      return node.type === 'PLAIN' || node.type === undefined ? plain(text) : text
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
  if (tag === 'float' && typeof value === 'bigint') return Number(value)
  if (getKind(value) !== tag) throw new NotJson(node, `cannot decode ${getKind(value)} as ${tag}`)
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
  if (bytes === undefined) throw new NotJson(node, 'not base64')
  try {
    return fromUtf8(bytes)
  } catch {
    // Go would write the bytes as they are, and then it is no JSON text.
    throw new NotJson(node, 'binary that is not UTF-8 text')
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

const INTEGER = /^([-+]?)(0[xX][0-9a-fA-F]+|0[oO]?[0-7]+|0[bB][01]+|0|[1-9][0-9]*)$/
const FLOAT = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/

/** No finite float has this many digits, except in binary, so longer numbers are not read. */
const MAX_DIGITS = 400

function plain(text: string): Resolved {
  const word = WORDS.get(text)
  if (word !== undefined) return word
  if (!/^[-+.0-9]/.test(text)) return text
  // Only what begins with a digit or a sign may have underscores.
  const digits = text.startsWith('.') ? text : text.replaceAll('_', '')
  const integer = INTEGER.exec(digits)
  if (integer !== null && digits.length > MAX_DIGITS) return Number.POSITIVE_INFINITY
  if (integer !== null) return toInteger(integer[1] ?? '', integer[2] ?? '')
  const float = FLOAT.test(digits) ? Number(digits) : Number.NaN
  return Number.isFinite(float) ? float : text
}

function toInteger(sign: string, digits: string): bigint {
  // `017` is octal here, and BigInt needs the `0o` prefix for that.
  const octal = /^0[0-7]+$/.test(digits) ? `0o${digits.slice(1)}` : digits.toLowerCase()
  const value = BigInt(octal)
  return sign === '-' ? -value : value
}

/** Mimics a round trip through Go's JSON, which turns a whole float into an int. */
export function toJsonValue(node: Scalar, value: Resolved): JsonValue {
  const json = toJson(value)
  if (json !== undefined) return json
  // Digits may be a secret, which `.inf` and `.nan` are not.
  const what = WORDS.has(node.source ?? '') ? node.source : 'a number this large'
  throw new NotJson(node, `${what} is not a JSON number`)
}

/** The value of a scalar without quotes or tag. Undefined for a number that JSON does not have. */
export function plainJson(text: string): JsonValue | undefined {
  if (!MAY_BE_NO_STRING.test(text)) return text
  return SMALL_INTEGER.test(text) ? Number(text) : toJson(plain(text))
}

/** Numbers, and all of `WORDS`. */
const MAY_BE_NO_STRING = /^(?:[-+.0-9~]|[ynotf][a-z]{0,4}$|$)/i
const SMALL_INTEGER = /^[1-9][0-9]{0,14}$/

function toJson(value: Resolved): JsonValue | undefined {
  if (typeof value !== 'bigint' && typeof value !== 'number') return value
  if (!Number.isFinite(Number(value))) return undefined
  if (typeof value === 'bigint') return parseJson(value.toString())
  if (!Number.isInteger(value)) return value
  // Go writes floats from 1e21 on with an exponent, and those stay floats.
  return Math.abs(value) < 1e21 ? toJson(BigInt(value)) : new JsonDouble(value)
}
