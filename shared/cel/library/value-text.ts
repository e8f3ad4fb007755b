import { fromBase64 } from '../../bytes.ts'
import type { TaggedValue } from './tagged.ts'

/** Formats a value as a CEL literal, or as `type("text")` if its type has none. */
export function formatValue(value: TaggedValue): string {
  if ('string' in value) return JSON.stringify(value.string)
  if ('int' in value) return value.int
  if ('bool' in value) return String(value.bool)
  if ('null' in value) return 'null'
  if ('uint' in value) return `${value.uint}u`
  if ('double' in value) return doubleText(value.double)
  if ('bytes' in value) return bytesText(value.bytes)
  if ('list' in value) return `[${value.list.map(formatValue).join(', ')}]`
  if ('map' in value) return `{${entriesText(value.map)}}`
  if ('type' in value) return value.type
  if ('timestamp' in value) return `timestamp(${JSON.stringify(value.timestamp)})`
  if ('duration' in value) return `duration(${JSON.stringify(value.duration)})`
  if ('message' in value) {
    const fields = value.fields.map(([name, field]) => `${name}: ${formatValue(field)}`)
    return `${value.message}{${fields.join(', ')}}`
  }
  if ('opaque' in value) return `${value.opaque}(${JSON.stringify(value.str)})`
  return value.optional === null ? 'optional.none()' : `optional.of(${formatValue(value.optional)})`
}

function entriesText(entries: readonly [TaggedValue, TaggedValue][]): string {
  return entries.map(([key, entry]) => `${formatValue(key)}: ${formatValue(entry)}`).join(', ')
}

function doubleText(text: string): string {
  if (!/\d/.test(text)) return `double("${text}")`
  return /[.e]/.test(text) ? text : `${text}.0`
}

function bytesText(base64: string): string {
  const bytes = fromBase64(base64) ?? new Uint8Array()
  const texts = Array.from(bytes, (byte) => {
    const plain = byte >= 0x20 && byte < 0x7f && byte !== 0x22 && byte !== 0x5c
    return plain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`
  })
  return `b"${texts.join('')}"`
}
