import { printable } from '../../../../text.ts'
import type { ScannedObject, ScanRegion, ScanReport } from '../../report.ts'
import { Excerpts, type SourceExcerpt } from '../common/excerpt.ts'
import {
  createPolicyTitles,
  formatCheck,
  formatDetails,
  formatPlace,
  formatSubject,
  formatTitle,
} from '../common/format.ts'
import { groupByPlace } from '../common/groups.ts'
import { type MergedFinding, mergeRepeats } from '../common/repeats.ts'
import type { ReportSettings } from '../common/settings.ts'
import { getStatus } from '../common/summary.ts'

/** The texts of a row. Those at its end may be missing. */
export const COLUMNS = [
  'status',
  'policy',
  'file',
  'namespace',
  'object',
  'place',
  'message',
  'severity',
  'details',
  'check',
  'before',
  'marked',
  'after',
] as const

type Row = { [Column in (typeof COLUMNS)[number]]?: string }

/** A row for each finding, pass and skip. */
export function* getRows(report: ScanReport, { files }: ReportSettings): Generator<Row> {
  const excerpts = new Excerpts(files)
  const titleOf = createPolicyTitles(report)
  const severities = new Map(report.policies.map(({ name, severity }) => [name, severity]))
  for (const scanned of mergeRepeats(report).objects) {
    const shared = locate(scanned, scanned.place)
    const row = (status: string, policy: string, message: string, where = shared): Row => ({
      status,
      policy: printable(policy),
      file: where.file,
      namespace: where.namespace,
      object: where.object,
      place: where.place,
      message: printable(message),
    })
    for (const findings of groupByPlace(scanned.findings)) {
      const excerpt = excerptCells(excerpts.of(scanned, findings))
      for (const finding of findings) {
        const details = formatDetails(finding, finding.fields)
          .map((line) => printable(line))
          .join('\n')
        const cells = row(
          getStatus(finding),
          formatTitle(finding, titleOf),
          finding.message,
          locate(scanned, finding.place, finding),
        )
        const severity = printable(severities.get(finding.policy) ?? '')
        const check = printable(formatCheck(finding))
        yield Object.assign(cells, { severity, details, check }, excerpt)
      }
    }
    for (const policy of scanned.passed) yield row('pass', titleOf(policy), '')
    for (const { policy, reason } of scanned.skipped) yield row('skip', titleOf(policy), reason)
  }
}

/** A finding that several overlays share is in the group of each one's namespace. */
function locate(object: ScannedObject, place: ScanRegion, finding?: MergedFinding) {
  const namespaces = (finding?.objects ?? [object]).map(
    ({ namespace }) => printable(namespace) || '(cluster-scoped)',
  )
  return {
    file: printable(place.file),
    namespace: [...new Set(namespaces)].join('\n'),
    object: printable(formatSubject(object, finding)),
    place: printable(formatPlace(place)),
  }
}

/** Without the indentation that all lines share, which would fill a phone's screen. */
function excerptCells(excerpt: SourceExcerpt | undefined): Row {
  if (excerpt === undefined) return {}
  const { parents, line, before, marked, after } = excerpt
  const lines = [...parents, { line, text: before }]
  const indent = Math.min(...lines.map(({ text }) => text.length - text.trimStart().length))
  const numbered = lines.map(
    (each) => `${String(each.line).padStart(String(line).length)} │ ${each.text.slice(indent)}`,
  )
  return { before: numbered.join('\n'), marked, after }
}
