import { utf8Length } from '../../../../../cel/code-points.ts'
import { NAMED_FORMATS } from '../../../../../cel/library/named-formats.ts'
import { parseDuration } from '../../../../../cel/library/time.ts'
import { compileRegex } from '../../../../../cel/regex/engine.ts'
import { SECOND } from '../../../../../cel/time-text.ts'
import type { Regex } from '../../../../../cel/types.ts'
import { Duration } from '../../../../../cel/values.ts'
import { stringAt } from '../../../../../json/fields.ts'
import type { JsonObject } from '../../../../../json.ts'
import { isCidr, isIp } from '../values.ts'

type Format = (text: string) => boolean

const named = (name: string): [string, Format] => [
  name,
  (text) => !NAMED_FORMATS.get(name)?.validate(text).length,
]

const MAX_HOST_BYTES = 255

/** Formats that the API server checks, and that are rare enough to be left to it. */
const UNCHECKED = [
  'bsonobjectid',
  'creditcard',
  'hexcolor',
  'isbn',
  'isbn10',
  'isbn13',
  'mac',
  'rgbcolor',
  'ssn',
  'uuid3',
  'uuid4',
  'uuid5',
]

function isHostname(text: string): boolean {
  const labels = text.split('.')
  if (utf8Length(text) > MAX_HOST_BYTES || labels.some((label) => utf8Length(label) > 63))
    return false
  const last = labels.pop() ?? ''
  if (labels.length === 0) return /^[\d\p{S}\p{L}]-?[\d\p{S}\p{L}]*$/u.test(last)
  return (
    /^\p{L}{2,}$/u.test(last) &&
    labels.every((label) => /^(?!-)[-\d\p{S}\p{L}]+(?<!-)$/u.test(label))
  )
}

const FORMATS = new Map<string, Format>([
  ...['byte', 'date', 'datetime', 'uri', 'uuid'].map(named),
  ['cidr', isCidr],
  ['duration', (text) => parseDurationText(text) !== undefined],
  ['email', (text) => /.@./.test(text)],
  ['hostname', isHostname],
  ['ipv4', (text) => isIp(text) && text.includes('.')],
  ['ipv6', (text) => isIp(text) && text.includes(':')],
])

/** False if the API server may refuse a text that `getFormat` takes. */
export function isFormatModelled(schema: JsonObject, text: string): boolean {
  const format = stringAt(schema, 'format').replaceAll('-', '')
  // Only a plain address is sure to pass Go's parser, which also knows names, quotes and comments.
  if (format === 'email') return /^[-+\w]+(\.[-+\w]+)*@[-\w]+(\.[-\w]+)*$/.test(text)
  return !UNCHECKED.includes(format)
}

/** Undefined for a format that is not checked. */
export function getFormat(schema: JsonObject): Format | undefined {
  return FORMATS.get(stringAt(schema, 'format').replaceAll('-', ''))
}

const UNITS: readonly [RegExp, bigint][] = [
  [/^(ns$|nano)/, 1n],
  [/^([uµ]s$|micro)/, 1000n],
  [/^(ms$|milli)/, 1_000_000n],
  [/^(s$|sec)/, SECOND],
  [/^(m$|min)/, 60n * SECOND],
  [/^(hr?$|hour)/, 3600n * SECOND],
  [/^(d$|day)/, 86_400n * SECOND],
  [/^(wk?$|week)/, 604_800n * SECOND],
]

/** A duration as Go writes it, or in words such as `2 days`. */
export function parseDurationText(text: string): Duration | undefined {
  const parsed = parseDuration(text)
  if (parsed instanceof Duration) return parsed
  const parts = [...text.toLowerCase().matchAll(/(\d{1,18})\s*([a-zµ]+)/g)].flatMap(
    ([, count = '', word = '']) =>
      UNITS.filter(([unit]) => unit.test(word)).map(([, ns]) => BigInt(count) * ns),
  )
  return parts.length > 0 ? new Duration(parts.reduce((sum, part) => sum + part)) : undefined
}

const patterns = new WeakMap<JsonObject, Regex | string>()

/** The `pattern` of a schema, or why it is not RE2. */
export function getPattern(schema: JsonObject): Regex | string {
  const pattern = patterns.get(schema) ?? compiled(stringAt(schema, 'pattern'))
  patterns.set(schema, pattern)
  return pattern
}

function compiled(pattern: string): Regex | string {
  try {
    return compileRegex(pattern)
  } catch (thrown) {
    if (thrown instanceof Error) return thrown.message
    throw thrown
  }
}
