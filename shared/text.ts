import { truncateMiddle } from './truncate.ts'

/** The longest message or name, in characters. A message can quote a whole object. */
const MAX_REPORTED_CHARS = 2000

/**
 * Matches characters that control a terminal, reorder text, or are invalid in XML, YAML or UTF-8.
 */
const UNPRINTABLE = /[\p{Cc}\p{Cs}\p{Bidi_Control}\u2028\u2029\ufeff\ufffe\uffff]/gu
const NOT_ASCII = /[^ -~]/

/** Escapes text from the input as one line of bounded length. */
export function printable(text: string, maxChars = MAX_REPORTED_CHARS): string {
  const short = truncateMiddle(text, maxChars)
  if (!NOT_ASCII.test(short)) return short
  return short.replaceAll(/[\t\r\n][\t\r\n ]*/g, ' ').replaceAll(UNPRINTABLE, escapeCharacter)
}

/** Escapes text from the input, and keeps its tabs and line breaks. */
export function printableLines(text: string): string {
  return text.replaceAll(UNPRINTABLE, (found) =>
    '\t\r\n'.includes(found) ? found : escapeCharacter(found),
  )
}

/** JSON on one line that is safe to print, and reads back as the same value. */
export function jsonText(value: unknown): string {
  const text = JSON.stringify(value)
  return NOT_ASCII.test(text) ? text.replaceAll(UNPRINTABLE, escapeCharacter) : text
}

/** Writes the first UTF-16 code unit as the `\uXXXX` of JSON, YAML and JavaScript. */
export function escapeCharacter(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
}
