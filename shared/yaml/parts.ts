/** Which values a key may have when a map repeats it. The last one counts. */
export type Repeats = 'none' | 'equal' | 'any'

/** A stretch of a file that can be parsed by itself, with the line ends that the file has. */
export interface TextPart {
  text: string
  /** Of its first character, one-based. Columns count UTF-16 code units. */
  line: number
  column: number
  /** `either` is JSON if it parses as JSON. */
  syntax: 'yaml' | 'json' | 'either'
  /** By default `equal`, since nothing is lost then. */
  repeats?: Repeats | undefined
}

/** Cuts parts out of a larger one, from front to back, so that lines are counted only once. */
export function createCutter(whole: TextPart): (start: number, end: number) => TextPart {
  const { text, syntax, repeats } = whole
  const lineEnd = /\r\n?|\n/g
  const advance = () => (lineEnd.test(text) ? lineEnd.lastIndex : Number.POSITIVE_INFINITY)
  let line = whole.line
  let lineStart = 1 - whole.column
  let next = advance()
  return (start, end) => {
    for (; next <= start; next = advance()) {
      line++
      lineStart = next
    }
    return { text: text.slice(start, end), line, column: start - lineStart + 1, syntax, repeats }
  }
}

/** Where a global pattern next matches, or the end of the text. */
export function searchFrom(text: string, pattern: RegExp, from: number): number {
  pattern.lastIndex = from
  return pattern.exec(text)?.index ?? text.length
}

/** Where a sticky pattern stops matching, or undefined if it does not match at `from`. */
export function endOfMatch(text: string, pattern: RegExp, from: number): number | undefined {
  pattern.lastIndex = from
  return pattern.test(text) ? pattern.lastIndex : undefined
}

/** Ends each line with a line feed alone, as the reader needs. Lines and columns stay. */
export function toUnixLines(text: string): string {
  return text.includes('\r') ? text.replaceAll(/\r\n?/g, '\n') : text
}

/**
 * Turns old Mac line ends into line feeds, and keeps every offset. The `yaml` package reads on past
 * a lone carriage return, so a file that starts with a comment would be all comment.
 */
export function withLineFeeds(text: string): string {
  return text.replaceAll(/\r(?!\n)/g, '\n')
}
