import { Scalar } from 'yaml'
import { resolve } from '../../../yaml/scalars.ts'
import type { EditedSource } from './source.ts'

type Value = string | number | boolean

/** The values to set below one node. */
export type PlannedFields = Map<string | number, PlannedFields | Value>

const UNPRINTABLE = /[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff\ufffe\uffff]/gu

/** A scalar that is safe in block and flow style. `replaced` is the text whose quotes it takes over. */
export function formatScalar(value: Value, { isJson }: EditedSource, replaced = ''): string {
  if (typeof value !== 'string') return String(value)
  if (replaced.startsWith("'") && value.search(UNPRINTABLE) < 0)
    return `'${value.replaceAll("'", "''")}'`
  if (!isJson && !replaced.startsWith('"') && isPlain(value)) return value
  return JSON.stringify(value).replace(
    UNPRINTABLE,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

function isPlain(text: string): boolean {
  // Other YAML readers take `2027-01-31` for a date and `12:30` for a number.
  if (!/^[\w/][\w./:@+-]*$/.test(text) || /^\d+[-:]\d|:$/.test(text)) return false
  return resolve(Object.assign(new Scalar(text), { source: text })) === text
}

/** Block style, with a line end before each line. */
export function formatBlock(fields: PlannedFields, indent: string, source: EditedSource): string {
  const entries = [...fields].map(([key, value]) => {
    const rest =
      value instanceof Map
        ? formatBlock(value, indent + source.unit, source)
        : ` ${formatScalar(value, source)}`
    return `${source.newline}${indent}${formatScalar(key, source)}:${rest}`
  })
  return entries.join('')
}

/** The entries of a flow mapping: each on a new line, or all on one if `indent` is undefined. */
export function formatFlowEntries(
  fields: PlannedFields,
  indent: string | undefined,
  source: EditedSource,
): string {
  const lead = indent === undefined ? '' : source.newline + indent
  const entries = [...fields].map(([key, value]) => {
    const rest =
      value instanceof Map ? formatFlow(value, indent, source) : formatScalar(value, source)
    return `${lead}${formatScalar(key, source)}: ${rest}`
  })
  return entries.join(lead === '' ? ', ' : ',')
}

/** A flow mapping that opens on a line with this indentation. */
export function formatFlow(
  fields: PlannedFields,
  indent: string | undefined,
  source: EditedSource,
): string {
  if (indent === undefined) return `{${formatFlowEntries(fields, undefined, source)}}`
  return `{${formatFlowEntries(fields, indent + source.unit, source)}${source.newline}${indent}}`
}
