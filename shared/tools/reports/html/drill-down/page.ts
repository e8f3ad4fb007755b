import { formatJsonItems, toChunks } from '../../chunks.ts'
import { type HeadParts, renderHead } from '../page.ts'
import { html, type Markup } from '../template.ts'
import { runDrillDown, type ScriptSettings } from './script.ts'
import { DRILL_DOWN_STYLE } from './style.ts'

export interface RowStatus {
  name: string
  /** A class of the theme. */
  tone: string
  /** Whether its rows are left out until the reader asks for them. */
  isHidden?: boolean
}

/** Rows that the reader can search, filter and group. */
export interface DrillDown<Column extends string = string> extends ScriptSettings {
  /** One of them is `status`. */
  columns: readonly Column[]
  /** The values of the column `status`, most severe first. */
  statuses: readonly RowStatus[]
  /** A row whose cell has several lines is in the group of each line. */
  groupBy: readonly Column[]
  /** Columns in which the reader can select one value, which is one line of a cell. */
  selects?: readonly { column: Column; all: string }[]
  /** A checkbox that keeps only the rows with this text in this column. */
  only?: { column: Column; text: string; label: string } | undefined
  /** One element. The script copies it for each row, and fills in each `data-cell="COLUMN"`. */
  template: Markup
  /** A row may lack its last columns. */
  rows: Iterable<{ readonly [Name in Column]?: string }>
}

/** Renders the controls, and `fallback` for readers without scripts, which some CI systems block. */
export function renderDrillDown(drillDown: DrillDown, fallback: Markup | undefined): Markup {
  return html`<div id="plain">${fallback}</div>
    ${renderControls(drillDown)}
    <div id="groups"></div>
    <template id="group"><details class="card"><summary><b></b></summary></details></template>
    <template id="more"><button class="more" type="button"></button></template>
    <template id="row">${drillDown.template}</template>`
}

function renderControls({ statuses, groupBy, selects, only }: DrillDown): Markup {
  const lists = selects?.map(
    ({ column, all }) =>
      html`<select name="${column}" aria-label="Filter by ${column}"><option value="">${all}</option></select>`,
  )
  const radios = groupBy.map(
    (by, index) =>
      html`<label><input type="radio" name="by" value="${by}" ${index === 0 && 'checked'}>By ${by}</label>`,
  )
  const boxes = statuses.map(
    ({ name, tone, isHidden }) => html`<label class="${tone}">
      <input type="checkbox" name="status" value="${name}" data-tone="${tone}" ${!isHidden && 'checked'}>
      ${name} <b></b>
    </label>`,
  )
  return html`<form id="filters" role="search" autocomplete="off" hidden>
    <input type="search" name="search" aria-label="Search" aria-keyshortcuts="/" placeholder="Search (press /)">
    ${lists && html`<fieldset aria-label="Filters">${lists}</fieldset>`}
    <fieldset aria-label="Grouping">${radios}</fieldset>
    <fieldset aria-label="Verdicts">${boxes}</fieldset>
    ${only && html`<label class="only"><input type="checkbox" name="${only.column}" value="${only.text}">${only.label}</label>`}
    <p id="shown" class="muted" role="status"></p>
  </form>`
}

/** Renders a page whose body has `renderDrillDown`, followed by the rows as JSON and the script. */
export function renderPageWithRows(
  head: Omit<HeadParts, 'script'>,
  body: Markup,
  drillDown: DrillDown,
): Iterable<string> {
  const { columns, noun, hasLineNumbers } = drillDown
  const script = `(${runDrillDown})(${JSON.stringify({ columns, noun, hasLineNumbers })})`
  function* renderLines() {
    yield renderHead({ ...head, style: DRILL_DOWN_STYLE + head.style, script })
    yield `<body>${body.html}`
    yield '<script type="application/json" id="rows">['
    for (const line of formatJsonItems(packRows(drillDown))) yield line.replaceAll('<', '\\u003c')
    yield `]</script>\n<script>${script}</script>\n</body>\n</html>`
  }
  return toChunks(renderLines())
}

/** Most texts repeat, so each is written where it first occurs, and from then on as its number. */
function* packRows({ rows, columns }: DrillDown): Generator<(string | number)[]> {
  const numbers = new Map<string, number>()
  for (const row of rows) {
    const cells: (string | number)[] = []
    for (const column of columns) {
      const text = row[column]
      if (text === undefined) break
      const number = numbers.get(text)
      if (number === undefined) numbers.set(text, numbers.size)
      cells.push(number ?? text)
    }
    yield cells
  }
}
