import { goJsonString, isJsonObject, JsonDouble, type JsonValue } from '../../../json.ts'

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
