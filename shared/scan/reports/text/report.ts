import { numberText } from '../../../apiserver/display/numbers.ts'
import { toChunks } from '../../../reports/chunks.ts'
import { printable } from '../../../reports/escape.ts'
import { Printer } from '../../../reports/terminal/printer.ts'
import type { ScanReport } from '../../report.ts'
import { Excerpts } from '../common/excerpt.ts'
import {
  createPolicyTitles,
  formatFindingLine,
  formatInputError,
  type PolicyTitles,
} from '../common/format.ts'
import { listFindings } from '../common/groups.ts'
import { listProblems } from '../common/problems.ts'
import type { ReportSettings } from '../common/settings.ts'
import { formatFigures, type ScanOutcome, summarize } from '../common/summary.ts'
import { renderErrors, renderNotices, renderUnknown } from './diagnostics.ts'
import { renderFileSections } from './files.ts'
import { FindingWriter } from './finding.ts'
import { formatList, LABELS, type Label, MARGIN } from './margin.ts'

const MIN_COLUMNS = 40

const OUTCOME_LABELS: Readonly<Record<ScanOutcome, Label>> = {
  passed: 'pass',
  'nothing-judged': 'warn',
  failed: 'fail',
  incomplete: 'error',
}

/** Renders the report for a terminal. The summary comes last, where it stays visible. */
export function renderText(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return toChunks(settings.detail === 'quiet' ? renderQuiet(report) : renderFull(report, settings))
}

function* renderFull(report: ScanReport, settings: ReportSettings): Generator<string> {
  const printer = new Printer({
    hasColor: settings.hasColor ?? false,
    columns: Math.max(settings.columns || Number.POSITIVE_INFINITY, MIN_COLUMNS),
    isVerbose: settings.detail === 'verbose',
  })
  const titleOf = createPolicyTitles(report)
  const writer = new FindingWriter(printer, titleOf)
  yield* renderFileSections(report, {
    printer,
    titleOf,
    writer,
    excerpts: new Excerpts(settings.files),
  })
  yield* renderNotices(report, printer)
  yield* renderUnknown(report, printer, titleOf)
  yield* renderErrors(report, printer)
  yield* renderSummary(report, printer, titleOf)
}

function* renderSummary(
  report: ScanReport,
  printer: Printer,
  titleOf: PolicyTitles,
): Generator<string> {
  const summary = summarize(report)
  if (summary.causes.some(({ findings }) => findings > 1)) {
    yield `${printer.paint('bold', '== Most common causes')}\n`
    yield* formatList(printer, summary.causes, ({ policy, findings, fixable }) => {
      const fixes =
        fixable > 0 ? `, ${printer.paint('green', `${numberText(fixable)} fixable`)}` : ''
      return `${numberText(findings).padStart(MARGIN)} ${printable(titleOf(policy))}${fixes}`
    })
    yield ''
  }
  yield* formatFigures(report, summary)
  yield printer.paint(
    'bold',
    printer.paint(LABELS[OUTCOME_LABELS[summary.outcome]], summary.sentence),
  )
}

function* renderQuiet(report: ScanReport): Generator<string> {
  const titleOf = createPolicyTitles(report)
  for (const found of listFindings(report)) yield printable(formatFindingLine(found, titleOf))
  for (const { place, status, message } of listProblems(report)) {
    yield printable(formatInputError({ place, message: `${status}: ${message}` }))
  }
}
