import { NAMED_FORMATS } from '../../../../cel/library/named-formats.ts'
import { compileRegex } from '../../../../cel/regex/engine.ts'
import type { Regex } from '../../../../cel/types.ts'
import type { JsonObject } from '../../../../json.ts'
import { stringAt } from '../../../fields.ts'
import { isCidr, isIp } from '../values.ts'

type Format = (text: string) => boolean

const named = (name: string): [string, Format] => [
  name,
  (text) => !NAMED_FORMATS.get(name)?.validate(text).length,
]

/** The checks of `duration`, `email` and `hostname` are looser than the API server's. */
const FORMATS = new Map<string, Format>([
  ...['byte', 'date', 'datetime', 'uri', 'uuid'].map(named),
  ['cidr', isCidr],
  ['duration', (text) => /\d/.test(text)],
  ['email', (text) => /.@./.test(text)],
  ['hostname', (text) => /^[^\s_/:@!]+$/.test(text)],
  ['ipv4', (text) => isIp(text) && text.includes('.')],
  ['ipv6', (text) => isIp(text) && text.includes(':')],
])

/** Undefined for a format that is not checked. */
export function formatOf(schema: JsonObject): Format | undefined {
  return FORMATS.get(stringAt(schema, 'format').replaceAll('-', ''))
}

const patterns = new WeakMap<JsonObject, Regex | string>()

/** The `pattern` of a schema, or why it is not RE2. */
export function patternOf(schema: JsonObject): Regex | string {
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
