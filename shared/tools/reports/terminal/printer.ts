import { numberText } from '../../../numbers.ts'
import { printable } from '../../../text.ts'
import { truncateMiddle } from '../../../truncate.ts'
import { wrap } from './layout.ts'

/** The SGR codes that turn each style on and off. */
const STYLES = {
  bold: [1, 22],
  dim: [2, 22],
  red: [31, 39],
  green: [32, 39],
  yellow: [33, 39],
  blue: [34, 39],
  magenta: [35, 39],
  cyan: [36, 39],
} as const

export type Style = keyof typeof STYLES

/** A piece of a line. */
type Span = string | readonly [Style, string]

/** The longest text that is printed whole, in characters. A message can quote a whole object. */
const MAX_PRINTED_CHARS = 4000

/** Escapes a message, but keeps its line breaks. */
export function escapeLines(text: string): string {
  const lines = truncateMiddle(text, MAX_PRINTED_CHARS).split('\n')
  return lines.map((line) => printable(line, MAX_PRINTED_CHARS)).join('\n')
}

export interface PrinterOptions {
  hasColor: boolean
  columns: number
  /** If true, no list is shortened. */
  isVerbose: boolean
}

/**
 * Formats text for a terminal. `paint`, `quote` and `fold` return their text, so that a large
 * report can be streamed. The other methods escape their text and collect it for `toString`.
 */
export class Printer {
  readonly columns: number
  readonly isVerbose: boolean
  readonly #hasColor: boolean
  readonly #lines: string[] = []

  constructor({ hasColor, columns, isVerbose }: PrinterOptions) {
    this.columns = columns
    this.isVerbose = isVerbose
    this.#hasColor = hasColor
  }

  /** Colours text that is already safe to print. */
  paint(style: Style, text: string): string {
    if (!this.#hasColor || text === '') return text
    return `\u001b[${STYLES[style][0]}m${text}\u001b[${STYLES[style][1]}m`
  }

  /** Escapes and colours text from the input. */
  quote(style: Style, text: string): string {
    return this.paint(style, printable(text))
  }

  /** Returns the first `max` items, and a line that counts the rest if there is a rest. */
  fold<Item>(items: readonly Item[], max: number, more = 'more'): [readonly Item[], string?] {
    // One more item takes no more room than the line that would count it.
    if (this.isVerbose || items.length <= max + 1) return [items]
    const rest = `… ${numberText(items.length - max)} ${more} (--verbose)`
    return [items.slice(0, max), this.paint('dim', rest)]
  }

  line(...spans: Span[]): void {
    const painted = spans.map((span) =>
      typeof span === 'string'
        ? printable(span, MAX_PRINTED_CHARS)
        : this.paint(span[0], printable(span[1], MAX_PRINTED_CHARS)),
    )
    this.#lines.push(painted.join('').trimEnd())
  }

  /** Writes a line with a note at the right edge, or below it if there is no room. */
  row(spans: readonly Span[], note: string): void {
    const texts = spans.map((span) => (typeof span === 'string' ? span : span[1]))
    const room = this.columns - texts.join('').length
    const fits = note === '' || note.length + 2 <= room
    this.line(...spans, ['dim', fits && note ? note.padStart(room) : ''])
    if (!fits) this.line(['dim', note.padStart(this.columns)])
  }

  /** Wraps text, and indents it to the end of `lead`. */
  paragraph(lead: string, text: string, style?: Style): void {
    const lines = wrap(printable(text, MAX_PRINTED_CHARS), this.columns - lead.length)
    for (const [index, line] of lines.entries()) {
      this.line(index === 0 ? lead : ' '.repeat(lead.length), style ? [style, line] : line)
    }
  }

  heading(title: string, note = ''): void {
    this.gap()
    this.line(['bold', title], ['dim', note && ` ${note}`])
  }

  gap(): void {
    if (this.#lines.at(-1)) this.#lines.push('')
  }

  /** Calls `write` for the first `max` items, and counts the rest. */
  list<Item>(items: readonly Item[], max: number, indent: string, write: (item: Item) => void) {
    const [shown, rest] = this.fold(items, max)
    for (const item of shown) write(item)
    if (rest) this.#lines.push(indent + rest)
  }

  toString(): string {
    return `${this.#lines.join('\n')}\n`
  }
}
