import { formatJsonItems, toChunks } from '../../../reports/chunks.ts'
import { renderHead, renderMasthead } from '../../../reports/html/page.ts'
import { html } from '../../../reports/html/template.ts'
import type { ScanReport } from '../../report.ts'
import type { ReportSettings } from '../common/settings.ts'
import { summarize } from '../common/summary.ts'
import { COLUMNS, packRows } from './data.ts'
import { runPage } from './script.ts'
import { STYLE } from './style.ts'
import { renderMain, TEMPLATES } from './views.ts'

const SCRIPT = `(${runPage})(${JSON.stringify(COLUMNS)})`

/** One page that needs no other file and makes no request. */
export function renderHtml(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return toChunks(renderLines(report, settings))
}

function* renderLines(report: ScanReport, settings: ReportSettings): Generator<string> {
  const summary = summarize(report)
  const time = new Date(settings.now).toISOString()
  const stamp = html`<time class="muted" datetime="${time}">${time.slice(0, 16).replace('T', ' ')} UTC</time>`
  const title = `${summary.sentence} · countersign scan`
  yield renderHead({ title, version: settings.version, style: STYLE, script: SCRIPT })
  yield html`<body>${renderMasthead('scan', stamp)}${renderMain(report, summary)}${TEMPLATES}`.html
  yield '<script type="application/json" id="rows">['
  for (const line of formatJsonItems(packRows(report, settings)))
    yield line.replaceAll('<', '\\u003c')
  yield `]</script>\n<script>${SCRIPT}</script>\n</body>\n</html>`
}
