import { withoutCommands } from '../../../ci-commands.ts'
import { printable } from '../../../text.ts'
import type { InputPlace } from '../../apiserver/source.ts'
import { toChunks } from '../../reports/chunks.ts'
import type { ScanReport } from '../report.ts'
import { listCauses } from './common/causes.ts'
import {
  createPolicyTitles,
  formatDetails,
  formatInputError,
  formatSubject,
  formatTitle,
} from './common/format.ts'
import {
  formatFigures,
  isBlocking,
  listPlainNotices,
  listProblems,
  summarize,
} from './common/summary.ts'

interface Annotation {
  message: string
  place?: (InputPlace & { endColumn?: number }) | undefined
  title?: string
  details?: readonly string[]
}

/**
 * Renders workflow commands for GitHub Actions, which shows only a few, so the most severe come
 * first.
 */
export function renderGithub(report: ScanReport): Iterable<string> {
  return toChunks(renderLines(report), (commands) => commands)
}

function* renderLines(report: ScanReport): Generator<string> {
  const titleOf = createPolicyTitles(report)
  for (const problem of listProblems(report)) yield command('error', problem)
  for (const { status, found } of listCauses(report)) {
    if (status === 'waived') continue
    for (const { object, finding } of found) {
      yield command(isBlocking(finding, report) ? 'error' : 'warning', {
        title: `${status === 'unknown' ? 'Undecided: ' : ''}${formatTitle(finding, titleOf)}`,
        message: `${formatSubject(object, finding)}: ${finding.message}`,
        place: finding.place,
        details: formatDetails(finding),
      })
    }
  }
  for (const notice of listPlainNotices(report)) yield command('notice', notice)
  const summary = summarize(report)
  yield* [...formatFigures(report, summary), summary.sentence]
}

function command(level: 'error' | 'warning' | 'notice', annotation: Annotation): string {
  const { place, title = 'countersign scan', details = [] } = annotation
  const file = place ? `file=${property(place.file)},` : ''
  const region = place?.isFileOnly ? undefined : place
  const start = region ? `line=${region.line},col=${region.column},` : ''
  const end = region?.endColumn ? `endColumn=${region.endColumn},` : ''
  // The log shows none of the properties, so the message repeats the place.
  const message = [formatInputError(annotation), ...details].map(data).join('%0A')
  return `::${level} ${file}${start}${end}title=${property(title)}::${message}`
}

function data(text: string): string {
  return withoutCommands(printable(text)).replaceAll('%', '%25')
}

function property(text: string): string {
  return data(text).replaceAll(':', '%3A').replaceAll(',', '%2C')
}
