import { toBase64 } from '../../../bytes.ts'
import type { JsonValue } from '../../../json.ts'
import { DecodeError } from '../../catalog.ts'

const isByte = (value: JsonValue) => typeof value === 'number' && (value & 0xff) === value

/** A `[]byte` in base64. Go also takes line breaks, stray bits at the end, and a list of numbers. */
export function canonicalBytes(value: JsonValue): string | undefined {
  if (Array.isArray(value) && value.every(isByte)) return toBase64(Uint8Array.from(value, Number))
  if (typeof value !== 'string') return undefined
  const text = value.replace(/[\r\n]/g, '')
  const offset = errorOffset(text, value)
  if (offset !== undefined) throw new DecodeError(`illegal base64 data at input byte ${offset}`)
  return text.slice(0, -4) + btoa(atob(text.slice(-4)))
}

/** `text` is `written` without its line breaks. */
function errorOffset(text: string, written: string): number | undefined {
  const end = text.search(/[^A-Za-z0-9+/]|$/)
  const leftOver = end % 4
  if (end === text.length) return leftOver === 0 ? undefined : written.length - leftOver
  if (leftOver === 2 && text.slice(end) === '=') return written.length
  const padding = '='.repeat(4 - leftOver)
  const isPadded = leftOver >= 2 && text.startsWith(padding, end)
  let offset = isPadded ? end + padding.length : end
  if (offset === text.length) return undefined
  for (const { index } of written.matchAll(/[\r\n]/g)) if (index <= offset) offset++
  return offset
}
