import { numberText } from '../../../../numbers.ts'
import { printable } from '../../../../text.ts'
import type { InputError } from '../../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import { toChunks } from '../../../reports/chunks.ts'
import { Printer } from '../../../reports/terminal/printer.ts'
import { isFailing, type ScanNotice, type ScanReport } from '../../report.ts'
import { type Cause, listCauses } from '../common/causes.ts'
import { formatGapsLine } from '../common/coverage.ts'
import { Excerpts } from '../common/excerpt.ts'
import { createPolicyTitles, formatFindingLine, formatInputError } from '../common/format.ts'
import { listFindings } from '../common/groups.ts'
import { mergeRepeats } from '../common/repeats.ts'
import type { ReportSettings } from '../common/settings.ts'
import { formatFigures, listProblems, type ScanOutcome, summarize } from '../common/summary.ts'
import { renderCauses, renderUndecided } from './causes.ts'
import { renderControls } from './controls.ts'
import { renderFileSections } from './files.ts'
import { FindingWriter } from './finding.ts'
import { formatEntry, formatList, INDENT, LABELS, type Label, paintPlace } from './margin.ts'

const NOTICE_NOUNS: Readonly<Record<Exclude<ScanNotice['type'], 'unsupported-policy'>, string>> = {
  'not-judged': 'reasons why workloads were not judged',
  'not-in-baseline': 'workloads that are not judged and not in the baseline',
  'unused-policy': 'policies that matched nothing',
  'uncovered-file': 'files that no policy applies to',
  'stale-waiver': 'stale suppressions',
  assumed: 'assumptions',
  info: 'notes',
}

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
  yield* renderFileSections(printer.isVerbose ? report : mergeRepeats(report), {
    printer,
    titleOf,
    writer,
    excerpts: new Excerpts(settings.files),
  })
  yield* renderNotices(report, printer)
  const causes = listCauses(report)
  yield* renderUndecided(causes, printer)
  yield* renderErrors(report, printer)
  yield* renderSummary(report, causes, printer)
}

function* renderSummary(
  report: ScanReport,
  causes: readonly Cause[],
  printer: Printer,
): Generator<string> {
  const summary = summarize(report)
  yield* renderControls(summary.controls, printer, printer.isVerbose)
  const failed = causes.filter(({ status }) => status === 'fail' || status === 'warn')
  // A single finding is its own summary, unless its control would then be missing.
  const isSingle = summary.findings.fail + summary.findings.warn === 1
  if (!isSingle || summary.controls.length > 0) yield* renderCauses(failed, printer)
  yield* formatFigures(report, summary)
  yield printer.paint(
    'bold',
    printer.paint(LABELS[OUTCOME_LABELS[summary.outcome]], summary.sentence),
  )
}

function* renderQuiet(report: ScanReport): Generator<string> {
  const titleOf = createPolicyTitles(report)
  for (const found of listFindings(mergeRepeats(report)))
    yield printable(formatFindingLine(found, titleOf))
  for (const { place, status, message } of listProblems(report)) {
    yield printable(formatInputError({ place, message: `${status}: ${message}` }))
  }
  const gaps = formatGapsLine(report.coverage)
  if (gaps) yield gaps
}

/** Renders every error without an excerpt, because an unreadable line could contain a secret. */
function* renderErrors({ faults: errors }: ScanReport, printer: Printer): Generator<string> {
  if (errors.length === 0) return
  yield `${printer.paint('bold', '== Input errors')}\n`
  for (const same of groupByMessage(errors)) yield renderDiagnostic(printer, 'error', same)
  yield ''
}

/** A few notices of each type, and all that fail the scan or name a policy that is not run. */
function* renderNotices(report: ScanReport, printer: Printer): Generator<string> {
  if (report.notices.length === 0) return
  yield `${printer.paint('bold', '== Notices')}\n`
  for (const ofType of groupsOf(report.notices, ({ type }) => type)) {
    const [{ type }] = ofType
    const groups = groupByMessage(ofType)
    const isFailed = isFailing(ofType[0], report)
    yield* isFailed || type === 'unsupported-policy'
      ? groups.map((same) => renderDiagnostic(printer, isFailed ? 'fail' : 'note', same))
      : formatList(
          printer,
          groups,
          (same) => renderNotice(printer, type === 'assumed' ? type : 'note', same),
          `more ${NOTICE_NOUNS[type]}`,
        )
  }
  yield ''
}

function groupByMessage(errors: readonly InputError[]): NonEmpty<InputError>[] {
  return groupsOf(errors, ({ message }) => message)
}

/** Gives a notice with many places one entry, because it changes no verdict. */
function renderNotice(printer: Printer, label: Label, same: NonEmpty<InputError>): string {
  if (printer.isVerbose || same.length === 1) return renderDiagnostic(printer, label, same)
  const rest = `(and ${numberText(same.length - 1)} more, see --verbose)`
  return formatEntry(printer, label, `${formatInputError(same[0])} ${rest}`)
}

function renderDiagnostic(printer: Printer, label: Label, same: NonEmpty<InputError>): string {
  if (same.length === 1) return formatEntry(printer, label, formatInputError(same[0]))
  const places = same.flatMap(({ place }) => place ?? [])
  const lines = formatList(printer, places, (place) => INDENT + paintPlace(printer, place))
  return [formatEntry(printer, label, same[0].message), ...lines].join('\n')
}
