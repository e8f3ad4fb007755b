// Lengths are in UTF-16 code units. No cut splits a surrogate pair, since half of one is no valid text.

const ENDS_IN_HALF_A_PAIR = /[\ud800-\udbff]$/
const STARTS_WITH_HALF_A_PAIR = /^[\udc00-\udfff]/

/** Enough of a value to recognise it. */
const MAX_QUOTED_CHARS = 100

/** The text in at most `maxChars` characters, ending in `…` if it was longer. */
export function truncate(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text
  return `${text.slice(0, maxChars - 1).replace(ENDS_IN_HALF_A_PAIR, '')}…`
}

/** Cuts out the middle: a message that quotes a long value says what is wrong at its end. */
export function truncateMiddle(text: string, maxChars: number): string {
  if (text.length <= maxChars) return text
  const half = Math.floor((maxChars - 1) / 2)
  return truncate(text, half + 1) + text.slice(-half).replace(STARTS_WITH_HALF_A_PAIR, '')
}

/** Text from outside for a message: truncated, in quotes and escaped as in JSON. */
export function quote(text: string, maxChars = MAX_QUOTED_CHARS): string {
  return JSON.stringify(truncate(text, maxChars))
}
