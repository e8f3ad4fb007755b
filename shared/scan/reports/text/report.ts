import { numberText } from '../../../apiserver/display/numbers.ts'
import { chunked } from '../../../reports/chunks.ts'
import { printable } from '../../../reports/escape.ts'
import type { ScanReport } from '../../report.ts'
import { Excerpts } from '../common/excerpt.ts'
import { findingsOf } from '../common/groups.ts'
import { problemsOf } from '../common/problems.ts'
import type { ReportSettings } from '../common/settings.ts'
import { figuresOf, type ScanOutcome, summaryOf } from '../common/summary.ts'
import {
  describeFailingField,
  findingLine,
  type PolicyTitles,
  policyTitles,
} from '../common/words.ts'
import { fileSections } from './files.ts'
import { FindingWriter } from './finding.ts'
import { MARGIN, Pen, type PenStyle } from './pen.ts'
import { errorSection, noticeSection, unknownSection } from './remarks.ts'

const OUTCOME_STYLES: Readonly<Record<ScanOutcome, PenStyle>> = {
  passed: 'pass',
  'nothing-judged': 'warn',
  failed: 'fail',
  incomplete: 'error',
}

/** The report for a terminal, which is read from its end: what matters most comes last. */
export function textReport(report: ScanReport, settings: ReportSettings): Iterable<string> {
  return chunked(settings.detail === 'quiet' ? quietLines(report) : fullLines(report, settings))
}

function* fullLines(report: ScanReport, settings: ReportSettings): Generator<string> {
  const pen = new Pen(settings)
  const titleOf = policyTitles(report)
  const writer = new FindingWriter(pen, titleOf)
  yield* fileSections(report, { pen, titleOf, writer, excerpts: new Excerpts(settings.files) })
  yield* noticeSection(report, pen)
  yield* unknownSection(report, pen, titleOf)
  yield* errorSection(report, pen)
  yield* summaryLines(report, pen, titleOf)
}

function* summaryLines(report: ScanReport, pen: Pen, titleOf: PolicyTitles): Generator<string> {
  const summary = summaryOf(report)
  if (summary.causes.some(({ findings }) => findings > 1)) {
    yield `${pen.paint('bold', '== Most common causes')}\n`
    yield* pen.folded(summary.causes, ({ policy, findings, fixable }) => {
      const fixes = fixable > 0 ? `, ${pen.paint('pass', `${numberText(fixable)} fixable`)}` : ''
      return `${numberText(findings).padStart(MARGIN)} ${printable(titleOf(policy))}${fixes}`
    })
    yield ''
  }
  yield* figuresOf(report, summary)
  yield pen.paint('bold', pen.paint(OUTCOME_STYLES[summary.outcome], summary.sentence))
}

function* quietLines(report: ScanReport): Generator<string> {
  const titleOf = policyTitles(report)
  for (const found of findingsOf(report)) yield printable(findingLine(found, titleOf))
  for (const { place, status, message } of problemsOf(report)) {
    yield printable(describeFailingField({ place, message: `${status}: ${message}` }))
  }
}
