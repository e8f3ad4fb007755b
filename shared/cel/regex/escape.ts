import { WORD } from './assertion.ts'
import { includes, MAX_RUNE } from './ranges.ts'
import { BAD_ESCAPE, type PatternCursor, refuse } from './syntax.ts'

/** The escape letters of the control characters from U+0007 on. `\b` is not one of them. */
const CONTROLS = 'a tnvfr'
const HEX = '0123456789abcdef'

/** Consumes an escape sequence, starting at its backslash, and returns its rune. */
export function escapedRune(cursor: PatternCursor): number {
  const from = cursor.at++
  if (cursor.done) refuse('trailing backslash at end of expression', '')
  const rune = cursor.rune()
  const char = String.fromCodePoint(rune)
  if (char === '0' || (char > '0' && char < '8' && seesDigit(cursor, '7'))) {
    return octal(cursor, rune)
  }
  const value = char === 'x' ? hex(cursor) : plainEscape(char, rune)
  return value ?? refuse(BAD_ESCAPE, cursor.since(from))
}

function plainEscape(char: string, rune: number): number | undefined {
  const control = char === ' ' ? -1 : CONTROLS.indexOf(char)
  if (control >= 0) return control + 7
  // Escaped ASCII punctuation, including `_`, is literal.
  return rune < 128 && (char === '_' || !includes(WORD, rune)) ? rune : undefined
}

/** True when the next character is a digit from 0 to `last`. */
export function seesDigit({ text, at }: PatternCursor, last = '9'): boolean {
  const char = text.charAt(at)
  return char >= '0' && char <= last
}

/** Up to three octal digits, of which `first` is already consumed. */
function octal(cursor: PatternCursor, first: number): number {
  let value = first - 48
  for (let i = 0; i < 2 && seesDigit(cursor, '7'); i++) {
    value = value * 8 + cursor.rune() - 48
  }
  return value
}

function hex(cursor: PatternCursor): number | undefined {
  if (cursor.done) return undefined
  if (cursor.takes('{')) return longHex(cursor)
  const high = hexDigit(cursor)
  const low = hexDigit(cursor)
  return high < 0 || low < 0 ? undefined : high * 16 + low
}

function longHex(cursor: PatternCursor): number | undefined {
  let value: number | undefined
  while (!cursor.done) {
    if (cursor.takes('}')) return value
    const digit = hexDigit(cursor)
    value = (value ?? 0) * 16 + digit
    if (digit < 0 || value > MAX_RUNE) break
  }
  return undefined
}

function hexDigit(cursor: PatternCursor): number {
  return HEX.indexOf(String.fromCodePoint(cursor.rune()).toLowerCase())
}
