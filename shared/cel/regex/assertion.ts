import { includes, type Ranges } from './ranges.ts'

/** Zero-width assertions, as bit flags. */
export const BEGIN_LINE = 1
export const END_LINE = 2
export const BEGIN_TEXT = 4
export const END_TEXT = 8
export const WORD_BOUNDARY = 16
export const NO_WORD_BOUNDARY = 32

/** The pseudo-character before the start and after the end of the input. */
export const NONE = -1
const NEWLINE = 10

/** The assertions that hold between two characters. */
export function assertionsBetween(before: number, after: number): number {
  const begin = before === NONE ? BEGIN_TEXT | BEGIN_LINE : before === NEWLINE ? BEGIN_LINE : 0
  const end = after === NONE ? END_TEXT | END_LINE : after === NEWLINE ? END_LINE : 0
  return begin | end | (isWord(before) === isWord(after) ? NO_WORD_BOUNDARY : WORD_BOUNDARY)
}

/**
 * The assertions that hold at an offset. Surrogates need no decoding: they are non-word characters.
 */
export function assertionsAt(text: string, at: number): number {
  const before = at > 0 ? text.charCodeAt(at - 1) : NONE
  return assertionsBetween(before, at < text.length ? text.charCodeAt(at) : NONE)
}

/**
 * The representative of a character's class for assertions: newline, `a` for word characters, a
 * space for the rest.
 */
export function getRepresentative(rune: number): number {
  if (rune === NONE || rune === NEWLINE) return rune
  return isWord(rune) ? 97 : 32
}

/** ASCII letters, digits and `_`, whatever the flags. */
export const WORD: Ranges = [48, 57, 65, 90, 95, 95, 97, 122]

/** The ranges that assertions distinguish from other characters. */
export const ASSERTION_RANGES: Ranges = [NEWLINE, NEWLINE, ...WORD]

function isWord(rune: number): boolean {
  return includes(WORD, rune)
}
