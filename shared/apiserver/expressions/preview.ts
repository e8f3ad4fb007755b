import { toTagged } from '../../cel/library/tagged.ts'
import { formatValue } from '../../cel/library/value-text.ts'
import { type CelValue, isList, isMap, Message, mapEntries, Optional } from '../../cel/values.ts'

/** An expression's value in the trace, characters: two lines of a terminal. */
const MAX_TRACED_VALUE_CHARS = 200

/** The start of a value in CEL's notation. What does not fit is never visited. */
export function previewOf(value: CelValue): string {
  const text = appended('', value)
  if (text.length <= MAX_TRACED_VALUE_CHARS) return text
  return `${text.slice(0, MAX_TRACED_VALUE_CHARS - 1).replace(/[\ud800-\udbff]$/, '')}…`
}

function appended(text: string, value: CelValue): string {
  if (text.length > MAX_TRACED_VALUE_CHARS) return text
  if (typeof value === 'boolean') return text + value
  if (typeof value === 'string')
    return text + JSON.stringify(value.slice(0, MAX_TRACED_VALUE_CHARS))
  if (value instanceof Uint8Array) {
    return text + formatValue(toTagged(value.slice(0, MAX_TRACED_VALUE_CHARS)))
  }
  if (isList(value)) return `${joined(`${text}[`, value, appended)}]`
  if (isMap(value)) return `${joined(`${text}{`, mapEntries(value), withEntry)}}`
  if (value instanceof Message)
    return `${joined(`${text}${value.type}{`, value.fields, withField)}}`
  if (value instanceof Optional && value.value !== undefined) {
    return `${appended(`${text}optional.of(`, value.value)})`
  }
  return text + formatValue(toTagged(value))
}

function withEntry(text: string, [key, value]: [CelValue, CelValue]): string {
  return appended(`${appended(text, key)}: `, value)
}

function withField(text: string, [name, value]: [string, CelValue]): string {
  return appended(`${text}${name}: `, value)
}

function joined<T>(
  start: string,
  items: Iterable<T>,
  add: (text: string, item: T) => string,
): string {
  let text = start
  for (const item of items) {
    if (text.length > MAX_TRACED_VALUE_CHARS) break
    text = add(text.length === start.length ? text : `${text}, `, item)
  }
  return text
}
