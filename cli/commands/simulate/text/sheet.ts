import { stripVTControlCharacters } from 'node:util'
import type { Io } from '#cli/common/io.ts'
import { wrap } from '#cli/common/wrap.ts'
import type { InputPlace } from '#shared/apiserver/source.ts'

export type SheetOptions = Pick<Io, 'colors' | 'columns'> & { verbose: boolean }
export type Tone = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'cyan'
/** A piece of a line. */
type Span = string | readonly [Tone, string]

const MIN_COLUMNS = 60
const MAX_COLUMNS = 120
/** A message can quote a whole object, and then says what is wrong at its end. */
const MAX_TEXT_CHARS = 4000

/** Text from files and webhooks, bounded, and without anything that could steer a terminal. */
export function printable(text: string, maxChars = MAX_TEXT_CHARS): string {
  const half = maxChars / 2
  const bounded = text.length > maxChars ? `${text.slice(0, half)} … ${text.slice(-half)}` : text
  return stripVTControlCharacters(bounded)
    .replaceAll('\t', ' ')
    .replaceAll(/(?!\n)[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, '')
}

export function formatPlace(place: InputPlace | undefined): string {
  return place === undefined ? '' : `${place.file}:${place.line}`
}

/** Collects the lines of a report. All text is made printable before it gets its colour. */
export class Sheet {
  readonly columns: number
  readonly verbose: boolean
  readonly #colors: Io['colors']
  readonly #lines: string[] = []

  constructor({ colors, columns, verbose }: SheetOptions) {
    this.columns = Math.min(Math.max(columns, MIN_COLUMNS), MAX_COLUMNS)
    this.verbose = verbose
    this.#colors = colors
  }

  line(...spans: Span[]): void {
    const clean = (text: string) => printable(text).replaceAll('\n', ' ')
    const painted = spans.map((span) =>
      typeof span === 'string' ? clean(span) : span[1] && this.#colors[span[0]](clean(span[1])),
    )
    this.#lines.push(painted.join('').trimEnd())
  }

  /** A line with a remark at the right edge, or below it if there is no room. */
  row(spans: readonly Span[], remark: string): void {
    const room = this.columns - getWidth(spans)
    const fits = remark === '' || remark.length + 2 <= room
    this.line(...spans, ['dim', fits && remark ? remark.padStart(room) : ''])
    if (!fits) this.line(['dim', remark.padStart(this.columns)])
  }

  /** Wraps text, and indents it to the end of `lead`. */
  paragraph(lead: string, text: string, tone?: Tone): void {
    for (const [index, line] of wrap(printable(text), this.columns - lead.length).entries()) {
      this.line(index === 0 ? lead : ' '.repeat(lead.length), tone ? [tone, line] : line)
    }
  }

  heading(title: string, remark = ''): void {
    this.gap()
    this.line(['bold', title], ['dim', remark && ` ${remark}`])
  }

  gap(): void {
    if (this.#lines.at(-1)) this.#lines.push('')
  }

  /** Writes the first items and counts the rest; all of them if verbose. */
  some<Item>(
    items: readonly Item[],
    most: number,
    indent: string,
    write: (item: Item) => void,
  ): void {
    const shown = this.verbose || items.length <= most + 1 ? items : items.slice(0, most)
    for (const item of shown) write(item)
    if (shown !== items) this.line(indent, ['dim', `… ${items.length - most} more (--verbose)`])
  }

  toString(): string {
    return `${this.#lines.join('\n')}\n`
  }
}

function getWidth(spans: readonly Span[]): number {
  return spans.reduce((sum, span) => sum + (typeof span === 'string' ? span : span[1]).length, 0)
}
