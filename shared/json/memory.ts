import { REVIEW_COST_BYTES as COST } from '../limits/review.ts'
import { endOfString } from './parse.ts'

/**
 * The most memory that a JSON text and its parsed value take, in bytes. The length alone says
 * little: a long string costs its own size, and as many bytes of `[[[]]]` cost ninety times that.
 */
export function estimateMemory(text: string): number {
  let bytes = text.length * COST.character
  let hasIndexKey = false
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code === QUOTE) {
      const start = at
      at = endOfString(text, start)
      bytes += COST.string
      if (hasIndexKey || !mayBeIndexKey(text, start, at)) continue
      hasIndexKey = true
      bytes += COST.indexKeys
    } else {
      if (code === OPEN_BRACE || code === CLOSE_BRACE) hasIndexKey = false
      bytes += MARK_BYTES[code] ?? 0
    }
  }
  return bytes
}

const [QUOTE, OPEN_BRACE, CLOSE_BRACE] = [0x22, 0x7b, 0x7d]

/** What a character outside strings adds, by its code. */
const MARK_BYTES = new Uint8Array(128)
for (const [marks, bytes] of [
  ['[', COST.array],
  ['{', COST.object],
  [':', COST.member],
  [',', COST.item],
  ['.eE', COST.double],
] as const) {
  for (const mark of marks) MARK_BYTES[mark.charCodeAt(0)] = bytes
}

const INDEX_KEY = /(?:\d|\\u003\d){1,4}"\s*:/y

/** True for a key such as `"999"`, however it is escaped. */
function mayBeIndexKey(text: string, start: number, end: number): boolean {
  const last = text.charCodeAt(end - 1)
  if (last < 0x30 || last > 0x39) return false
  INDEX_KEY.lastIndex = start + 1
  return INDEX_KEY.test(text)
}
