/** Go's error messages that are used in several places. */
export const BAD_RANGE = 'invalid character class range'
export const BAD_ESCAPE = 'invalid escape sequence'
export const BAD_COUNT = 'invalid repeat count'
export const BAD_NAME = 'invalid named capture'
export const TOO_LARGE = 'expression too large'

/** Throws a SyntaxError in the format of Go's regexp, quoting the offending part of the pattern. */
export function refuse(what: string, piece: string): never {
  throw new SyntaxError(`error parsing regexp: ${what}: \`${piece}\``)
}

/** U+FFFD, which Go decodes a lone surrogate to. */
export const REPLACEMENT = 0xfffd

/** The rune at an offset; U+FFFD for a lone surrogate. */
export function runeAt(text: string, at: number): number {
  const rune = text.codePointAt(at) ?? REPLACEMENT
  return rune >= 0xd800 && rune < 0xe000 ? REPLACEMENT : rune
}

/** The length of a rune in UTF-16 code units. */
export function countCodeUnits(rune: number): number {
  return rune > 0xffff ? 2 : 1
}

/** The parser's position in a pattern. */
export class PatternCursor {
  at = 0
  readonly text: string
  /** The offset of the last `:]`. Past it, searching for a POSIX class is pointless. */
  readonly lastClassEnd: number

  constructor(text: string) {
    this.text = text
    this.lastClassEnd = text.lastIndexOf(':]')
  }

  get done(): boolean {
    return this.at >= this.text.length
  }

  /** True when the token comes next. */
  sees(token: string): boolean {
    return this.text.startsWith(token, this.at)
  }

  /** Consumes the token if it comes next. */
  takes(token: string): boolean {
    const seen = this.sees(token)
    if (seen) this.at += token.length
    return seen
  }

  /** Consumes the next character. At the end, returns U+FFFD without advancing. */
  rune(): number {
    const rune = runeAt(this.text, this.at)
    if (!this.done) this.at += countCodeUnits(rune)
    return rune
  }

  /** The pattern from a position up to here. */
  since(from: number): string {
    return this.text.slice(from, this.at)
  }
}
