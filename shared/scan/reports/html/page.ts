import { pageHead } from '../../../apiserver/display/page/head.ts'
import { html } from '../../../apiserver/display/page/html.ts'
import { masthead } from '../../../apiserver/display/page/masthead.ts'
import { chunked, jsonItems } from '../../../reports/chunks.ts'
import type { ScanReport } from '../../report.ts'
import type { ReportSettings } from '../common/settings.ts'
import { summaryOf } from '../common/summary.ts'
import { packedRows } from './data.ts'
import { SCRIPT } from './script.ts'
import { STYLE } from './style.ts'
import { mainView, TEMPLATES } from './views.ts'

/** One page that needs no other file and makes no request. */
export function htmlReport(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return chunked(linesOf(report, settings))
}

function* linesOf(report: ScanReport, settings: ReportSettings): Generator<string> {
  const summary = summaryOf(report)
  const time = new Date(settings.now).toISOString()
  const stamp = html`<time class="muted" datetime="${time}">${time.slice(0, 16).replace('T', ' ')} UTC</time>`
  const title = `${summary.sentence} · countersign scan`
  yield pageHead({ title, version: settings.version, style: STYLE, script: SCRIPT })
  yield html`<body>${masthead('scan', stamp)}${mainView(report, summary)}${TEMPLATES}`.html
  yield '<script type="application/json" id="rows">['
  for (const line of jsonItems(packedRows(report, settings))) yield line.replaceAll('<', '\\u003c')
  yield `]</script>\n<script>${SCRIPT}</script>\n</body>\n</html>`
}
