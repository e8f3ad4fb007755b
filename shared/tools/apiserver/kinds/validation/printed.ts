import { compareStrings } from '../../../../cel/code-points.ts'
import {
  goJsonString,
  isJsonObject,
  JsonDouble,
  type JsonObject,
  type JsonValue,
} from '../../../../json.ts'

const ESCAPES: Readonly<Record<string, string>> = {
  '\x07': 'a',
  '\b': 'b',
  '\t': 't',
  '\n': 'n',
  '\v': 'v',
  '\f': 'f',
  '\r': 'r',
  '"': '"',
  '\\': '\\',
}

/** Go's `%q`. */
export function quoted(text: string): string {
  const escaped = (char: string) => `\\${ESCAPES[char] ?? numericEscape(char.codePointAt(0) ?? 0)}`
  return `"${text.replace(/["\\]|(?! )[\p{C}\p{Z}]/gu, escaped)}"`
}

function numericEscape(code: number): string {
  const hex = (digits: number) => code.toString(16).padStart(digits, '0')
  if (code < 0x80) return `x${hex(2)}`
  return code < 0x10000 ? `u${hex(4)}` : `U${hex(8)}`
}

/** A value as a field error shows it. Members keep their order, as those of a Go struct do. */
export function printed(value: JsonValue): string {
  return typeof value === 'string' ? quoted(value) : asJson(value)
}

function asJson(value: JsonValue): string {
  if (typeof value === 'string') return goJsonString(value)
  if (Array.isArray(value)) return `[${value.map(asJson).join(',')}]`
  if (!isJsonObject(value)) return `${value instanceof JsonDouble ? value.value : value}`
  const members = Object.entries(value).map(([key, each]) => `${asJson(key)}:${asJson(each)}`)
  return `{${members.join(',')}}`
}

/**
 * An object as the API server's internal type prints: every member, under its Go name. `zero` is
 * that type's zero value, in which an object stands for a pointer to another such type.
 */
export function internal(value: JsonValue, zero: JsonObject): JsonValue {
  if (Array.isArray(value)) return value.map((item) => internal(item, zero))
  if (!isJsonObject(value)) return value
  const members = new Map(Object.entries(value).map(([key, each]) => [key.toLowerCase(), each]))
  return Object.fromEntries(
    Object.entries(zero).map(([key, empty]) => {
      const member = members.get(key.toLowerCase()) ?? null
      return [key, isJsonObject(empty) ? internal(member, empty) : (member ?? empty)]
    }),
  )
}

/** A map as Go prints it. */
export function sortedMap(value: JsonValue): JsonValue {
  if (!isJsonObject(value)) return value
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => compareStrings(a, b)))
}
