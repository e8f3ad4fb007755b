import { jsonText } from '../../../text.ts'
import { formatJsonItems, toChunks } from '../../reports/chunks.ts'
import { formatField } from '../names.ts'
import type { ScanFinding, ScanReport } from '../report.ts'
import type { ReportSettings } from './common/settings.ts'
import { summarize } from './common/summary.ts'

/** Goes up when a member is removed or changes its meaning. */
const SCHEMA_VERSION = 1

/** The whole report with its summary, one object to a line. */
export function renderJson(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return toChunks(renderLines(report, settings))
}

function* renderLines(report: ScanReport, { version, now }: ReportSettings): Generator<string> {
  const { outcome, sentence, findings, score, controls } = summarize(report)
  const head = {
    schemaVersion: SCHEMA_VERSION,
    tool: { name: 'countersign', version },
    time: new Date(now).toISOString(),
    exitCode: report.exitCode,
    summary: { outcome, text: sentence, findings, ...(controls.length > 0 && { score, controls }) },
    coverage: report.coverage ?? null,
    counts: report.counts,
    unlisted: report.unlisted,
  }
  yield '{'
  for (const [name, value] of Object.entries(head)) yield `  "${name}": ${jsonText(value)},`
  for (const name of ['faults', 'notices', 'files', 'policies'] as const) {
    yield `  "${name}": [`
    yield* formatJsonItems(report[name], '    ')
    yield '  ],'
  }
  yield '  "objects": ['
  yield* formatJsonItems(getObjects(report), '    ')
  yield '  ]\n}'
}

function* getObjects({ objects }: ScanReport): Generator<object> {
  for (const object of objects) yield { ...object, findings: object.findings.map(withFieldTexts) }
}

function withFieldTexts(finding: ScanFinding): object {
  const fields = finding.fields.map((each) => ({ field: formatField(each.path), ...each }))
  return { ...finding, fields }
}
