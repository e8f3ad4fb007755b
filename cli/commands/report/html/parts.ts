import { numberText } from '#shared/apiserver/display/numbers.ts'
import { MAX_TALLIED_NAMES } from '#shared/limits/events.ts'
import { printable } from '#shared/reports/escape.ts'
import { html, type Markup } from '#shared/reports/html/template.ts'
import type { ReviewOutcome } from './counts.ts'

/** The most rows in one table, worst first. The other formats list everything. */
const MAX_TALLY_ROWS = 100

export const LABELS: Readonly<Record<ReviewOutcome, string>> = {
  denied: 'Denied',
  undecided: 'Denied by an error',
  warned: 'Admitted with findings',
  admitted: 'Admitted',
}

/** How many rows are visible before the reader expands the table. */
const FIRST_ROWS = 8
/** The longest name or message on the page, in characters. */
const TEXT_CHARS = 300

/** Text of the log on one line, without characters that reorder or hide what follows. */
export function shorten(text: string): string {
  return printable(text, TEXT_CHARS)
}

/** `2026-11-30 10:00`, in UTC. */
export function formatTime(time: number, to: 'day' | 'minute' | 'second' = 'minute'): string {
  // The bar of the earliest possible date starts before that date, so the time is clamped.
  const [day, clock = ''] = new Date(Math.max(time, -8.64e15)).toISOString().split('T')
  return `${day} ${clock.slice(0, { day: 0, minute: 5, second: 8 }[to])}`.trim()
}

export function formatPercent(part: number, whole: number): string {
  return `${whole === 0 ? 0 : Number(((100 * part) / whole).toFixed(2))}%`
}

export function renderCard(id: string, title: string, note: string, body: Markup | false): Markup {
  return html`<section class="card" id="${id}">
    <header><h2>${title}</h2><p class="muted">${note}</p></header>
    ${body}
  </section>`
}

/** A cell with a number. On a narrow screen it shows the name of its column. */
export function renderFigure(label: string, text: string, className = ''): Markup {
  return html`<td class="figure ${className}" data-label="${label}">${text}</td>`
}

interface TableParts<Row> {
  /** The first column names the row, and the others hold figures. */
  columns: readonly string[]
  rows: readonly Row[]
  cells: (row: Row) => Markup
  isFull?: boolean
}

/** A table of bounded length that says what it leaves out. */
export function renderTable<Row>({ columns, rows, cells, isFull }: TableParts<Row>): Markup {
  const listed = rows.slice(0, MAX_TALLY_ROWS)
  const [name, ...figures] = columns
  const left = rows.length - listed.length
  const line = (row: Row, index: number) =>
    html`<tr class="${index >= FIRST_ROWS && 'later'}">${cells(row)}</tr>`
  return html`<table>
    <thead><tr><th scope="col">${name}</th>${figures.map((each) => html`<th scope="col" class="figure">${each}</th>`)}</tr></thead>
    <tbody>${listed.map(line)}</tbody>
  </table>
  ${listed.length > FIRST_ROWS && html`<label class="more"><input type="checkbox"> Show ${listed.length} rows</label>`}
  ${left > 0 && html`<p class="foot muted">${numberText(left)} more are not listed. Narrow the report with --since, --cluster or --policy, or use -o csv.</p>`}
  ${isFull && html`<p class="foot muted">The log has more names than this table can track (at most ${numberText(MAX_TALLIED_NAMES)}). The totals above have them all.</p>`}`
}
