import { numberText } from '../../../apiserver/display/numbers.ts'
import type { InputPlace } from '../../../apiserver/source.ts'
import { printable } from '../../../reports/escape.ts'
import { takeFirstFew } from '../common/groups.ts'
import type { ReportSettings } from '../common/settings.ts'

/** The SGR codes that turn each style on and off. */
const STYLES = {
  bold: [1, 22],
  dim: [2, 22],
  place: [36, 39],
  fail: [31, 39],
  error: [31, 39],
  pass: [32, 39],
  warn: [33, 39],
  note: [34, 39],
  assumed: [34, 39],
  unknown: [35, 39],
  waived: [2, 22],
  skip: [2, 22],
} as const

export type PenStyle = keyof typeof STYLES

/** Labels and line numbers stand in a margin as wide as `unknown`. */
export const MARGIN = 7
export const INDENT = ' '.repeat(MARGIN + 1)
const MIN_COLUMNS = 40

/** Colours, wraps and folds text as the settings ask. */
export class Pen {
  readonly isVerbose: boolean
  readonly #hasColor: boolean
  readonly #width: number

  constructor({ hasColor = false, columns, detail }: ReportSettings) {
    this.isVerbose = detail === 'verbose'
    this.#hasColor = hasColor
    this.#width = Math.max(columns || Number.POSITIVE_INFINITY, MIN_COLUMNS) - INDENT.length
  }

  /** For text that is printable already. */
  paint(style: PenStyle, text: string): string {
    if (!this.#hasColor) return text
    return `\u001b[${STYLES[style][0]}m${text}\u001b[${STYLES[style][1]}m`
  }

  /** For text from the input. */
  quote(style: PenStyle, text: string): string {
    return this.paint(style, printable(text))
  }

  place({ file, line, column }: InputPlace): string {
    return this.paint('place', `${printable(file)}:${line}:${column}`)
  }

  /** A message with a label in the margin. */
  entry(label: PenStyle, message: string): string {
    return `${this.paint('bold', this.paint(label, label.padStart(MARGIN)))} ${this.wrapped(message)}`
  }

  /** Breaks at spaces only, so that links and paths stay whole. */
  wrapped(text: string): string {
    let rest = printable(text).trim()
    let lines = ''
    while (rest.length > this.#width) {
      const last = rest.lastIndexOf(' ', this.#width)
      const end = last > 0 ? last : rest.indexOf(' ', 1)
      if (end < 0) break
      lines += `${rest.slice(0, end)}\n${INDENT}`
      rest = rest.slice(end + 1)
    }
    return lines + rest
  }

  /** The lines of the first few items and a count of the rest; of all items if verbose. */
  folded<Item>(items: readonly Item[], lineOf: (item: Item) => string, more = 'more'): string[] {
    const lines = (this.isVerbose ? items : takeFirstFew(items)).map(lineOf)
    const rest = items.length - lines.length
    if (rest > 0)
      lines.push(INDENT + this.paint('dim', `… and ${numberText(rest)} ${more} (-v lists them)`))
    return lines
  }
}
