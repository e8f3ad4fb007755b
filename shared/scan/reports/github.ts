import type { InputPlace } from '../../apiserver/source.ts'
import { withoutCommands } from '../../ci-commands.ts'
import { chunked } from '../../reports/chunks.ts'
import { printable } from '../../reports/escape.ts'
import type { ScanReport } from '../report.ts'
import { findingsOf } from './common/groups.ts'
import { isBlocking, plainNotices, problemsOf } from './common/problems.ts'
import { figuresOf, statusOf, summaryOf } from './common/summary.ts'
import { describeFailingField, detailsOf, policyTitles, subjectText } from './common/words.ts'

interface Annotation {
  message: string
  place?: (InputPlace & { endColumn?: number }) | undefined
  title?: string
  details?: readonly string[]
}

/** Workflow commands for GitHub Actions. It annotates only a step's first few, so the gravest lead. */
export function githubReport(report: ScanReport): Iterable<string> {
  return chunked(linesOf(report), (commands) => commands)
}

function* linesOf(report: ScanReport): Generator<string> {
  const titleOf = policyTitles(report)
  for (const problem of problemsOf(report)) yield command('error', problem)
  for (const status of ['fail', 'unknown', 'warn']) {
    for (const { object, finding } of findingsOf(report, (each) => statusOf(each) === status)) {
      yield command(isBlocking(finding, report) ? 'error' : 'warning', {
        title: `${status === 'unknown' ? 'Undecided: ' : ''}${titleOf(finding.policy)}`,
        message: `${subjectText(object)}: ${finding.message}`,
        place: finding.place,
        details: detailsOf(finding),
      })
    }
  }
  for (const notice of plainNotices(report)) yield command('notice', notice)
  const summary = summaryOf(report)
  yield* [...figuresOf(report, summary), summary.sentence]
}

function command(level: 'error' | 'warning' | 'notice', annotation: Annotation): string {
  const { place, title = 'countersign scan', details = [] } = annotation
  const start = place ? `file=${property(place.file)},line=${place.line},col=${place.column},` : ''
  const end = place?.endColumn ? `endColumn=${place.endColumn},` : ''
  // The log shows none of the properties, so the message repeats the place.
  const message = [describeFailingField(annotation), ...details].map(data).join('%0A')
  return `::${level} ${start}${end}title=${property(title)}::${message}`
}

function data(text: string): string {
  return withoutCommands(printable(text)).replaceAll('%', '%25')
}

function property(text: string): string {
  return data(text).replaceAll(':', '%3A').replaceAll(',', '%2C')
}
