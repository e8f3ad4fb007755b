import { MAX_FOLDED_ITEMS } from '../../../../limits/scan.ts'
import { counted } from '../../../../numbers.ts'
import { printable } from '../../../../text.ts'
import { toChunks } from '../../../reports/chunks.ts'
import { Printer } from '../../../reports/terminal/printer.ts'
import type { ScanFinding, ScanReport } from '../../report.ts'
import { type Cause, listCauses } from '../common/causes.ts'
import { formatContact } from '../common/contact.ts'
import { formatGapsLine } from '../common/coverage.ts'
import { Excerpts } from '../common/excerpt.ts'
import { createPolicyTitles, formatFindingLine, formatInputError } from '../common/format.ts'
import { listFindings } from '../common/groups.ts'
import { dropSameCause, mergeRepeats } from '../common/repeats.ts'
import type { ReportSettings } from '../common/settings.ts'
import {
  type FindingStatus,
  formatFigures,
  listProblems,
  type ScanOutcome,
  type ScanSummary,
  summarize,
} from '../common/summary.ts'
import { renderCauses, renderUndecided } from './causes.ts'
import { renderControls } from './controls.ts'
import { renderFileSections } from './files.ts'
import { FindingWriter } from './finding.ts'
import { FULL_LAYOUT, fitLayout, GROUPED_LAYOUT, type Layout } from './layout.ts'
import { LABELS, type Label } from './margin.ts'
import { renderErrors, renderNotices } from './notices.ts'

const MIN_COLUMNS = 40

const OUTCOME_LABELS: Readonly<Record<ScanOutcome, Label>> = {
  passed: 'pass',
  'nothing-judged': 'warn',
  failed: 'fail',
  incomplete: 'error',
}

/** Renders the report for a terminal. The summary comes last, where it stays visible. */
export function renderText(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return toChunks(
    settings.detail === 'quiet' ? renderQuiet(report, settings) : renderFull(report, settings),
  )
}

/** The data of a report that is computed once and reused for each layout that is tried. */
interface Content {
  /** The report to print. Unless it is verbose, findings that several overlays share are merged. */
  shown: ScanReport
  causes: readonly Cause[]
  summary: ScanSummary
  /** The number of failures and warnings, without those that only repeat another. */
  told: number
  figures: readonly string[]
  excerpts: Excerpts
}

function renderFull(report: ScanReport, settings: ReportSettings): Iterable<string> {
  const columns = Math.max(settings.columns || Number.POSITIVE_INFINITY, MIN_COLUMNS)
  const isVerbose = settings.detail === 'verbose'
  const summary = summarize(report)
  const { rest, dropped } = isVerbose ? { rest: report, dropped: [] } : dropSameCause(report)
  const content: Content = {
    shown: isVerbose ? report : mergeRepeats(rest),
    causes: listCauses(rest),
    summary,
    told: summary.findings.fail + summary.findings.warn - dropped.length,
    figures: [
      ...describeDropped(dropped),
      ...formatFigures(report, summary),
      ...formatContact(report, settings),
    ],
    excerpts: new Excerpts(settings.files),
  }
  const render = (layout: Layout, hasColor = false) =>
    renderSections(content, new Printer({ hasColor, columns, isVerbose }), layout)
  if (isVerbose) return render(FULL_LAYOUT, settings.hasColor)
  // Many warnings that block nothing would bury the failures.
  const isGrouped =
    !report.failsOnWarnings && countPlaces(content.causes, 'warn') > MAX_FOLDED_ITEMS
  const layout = isGrouped ? GROUPED_LAYOUT : FULL_LAYOUT
  return render(
    report.exitCode === 0 ? fitLayout(layout, columns, render) : layout,
    settings.hasColor,
  )
}

/** An exception has to name default deny too, so the reader is told that it fails. */
function describeDropped(dropped: readonly ScanFinding[]): string[] {
  if (dropped.length === 0) return []
  const names = [...new Set(dropped.map(({ policy }) => printable(policy)))].join(', ')
  const count = counted(dropped.length, 'finding')
  return [`Policy ${names} fails too, for the same cause: ${count} left out (--verbose).`]
}

function countPlaces(causes: readonly Cause[], wanted: FindingStatus): number {
  return causes.reduce((sum, { status, found }) => sum + (status === wanted ? found.length : 0), 0)
}

function* renderSections(content: Content, printer: Printer, layout: Layout): Generator<string> {
  const { shown, causes, summary, told, figures, excerpts } = content
  const titleOf = createPolicyTitles(shown)
  const writer = new FindingWriter(printer, titleOf)
  yield* renderFileSections(shown, { printer, titleOf, writer, excerpts, layout })
  yield* renderNotices(shown, printer, layout)
  yield* renderUndecided(causes, printer)
  yield* renderErrors(shown, printer)
  yield* renderControls(summary.controls, printer, layout)
  const failed = causes.filter(({ status }) => status === 'fail' || status === 'warn')
  // A single finding with an excerpt needs no summary of causes, unless the report lists controls.
  const isSingle = layout.hasWarningExcerpts && told === 1
  if (!isSingle || summary.controls.length > 0) yield* renderCauses(failed, printer, layout)
  yield* figures
  yield printer.paint(
    'bold',
    printer.paint(LABELS[OUTCOME_LABELS[summary.outcome]], summary.sentence),
  )
}

function* renderQuiet(report: ScanReport, settings: ReportSettings): Generator<string> {
  const titleOf = createPolicyTitles(report)
  for (const found of listFindings(mergeRepeats(report)))
    yield printable(formatFindingLine(found, titleOf))
  for (const { place, status, message } of listProblems(report)) {
    yield printable(formatInputError({ place, message: `${status}: ${message}` }))
  }
  const gaps = formatGapsLine(report.coverage)
  if (gaps) yield gaps
  yield* formatContact(report, settings)
}
