import { numberText } from '../../../../numbers.ts'
import type { InputError } from '../../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import type { Printer } from '../../../reports/terminal/printer.ts'
import { isFailing, type ScanNotice, type ScanReport } from '../../report.ts'
import { formatInputError } from '../common/format.ts'
import type { Layout } from './layout.ts'
import { formatEntry, formatList, INDENT, type Label, paintPlace } from './margin.ts'

const NOTICE_NOUNS: Readonly<Record<ScanNotice['type'], string>> = {
  'unsupported-policy': 'policies that were not evaluated',
  'not-judged': 'notes on what was not judged',
  'not-in-baseline': 'workloads that are not judged and not in the baseline',
  'unused-policy': 'policies that matched nothing',
  'uncovered-file': 'files that no policy applies to',
  'stale-waiver': 'stale suppressions',
  assumed: 'assumptions',
  info: 'notes',
}

/** Renders every error without an excerpt, because an unreadable line could contain a secret. */
export function* renderErrors({ faults: errors }: ScanReport, printer: Printer): Generator<string> {
  if (errors.length === 0) return
  yield `${printer.paint('bold', '== Input errors')}\n`
  for (const same of groupByMessage(errors)) yield renderDiagnostic(printer, 'error', same)
  yield ''
}

/** A few notices of each type, and all that fail the scan or are about the scan as a whole. */
export function* renderNotices(
  report: ScanReport,
  printer: Printer,
  layout: Layout,
): Generator<string> {
  if (report.notices.length === 0) return
  yield `${printer.paint('bold', '== Notices')}\n`
  for (const ofType of groupsOf(report.notices, ({ type }) => type)) {
    const [{ type }] = ofType
    if (isFailing(ofType[0], report)) {
      yield* groupByMessage(ofType).map((same) => renderDiagnostic(printer, 'fail', same))
      continue
    }
    const render = (same: NonEmpty<InputError>) =>
      renderNotice(printer, type === 'assumed' ? type : 'note', same)
    yield* groupByMessage(ofType.filter(isAboutScan)).map(render)
    const groups = groupByMessage(ofType.filter((notice) => !isAboutScan(notice)))
    const max = type === 'unsupported-policy' ? layout.policies : layout.items
    const [shown] = printer.fold(groups, max)
    yield* shown.map(render)
    // One message can apply to hundreds of files or workloads, so the count of what is hidden is of
    // notices, not of distinct messages.
    const hidden = groups.slice(shown.length).flat()
    const [, rest] = printer.fold(hidden, 0, `more ${NOTICE_NOUNS[type]}`)
    if (rest) yield INDENT + rest
  }
  yield ''
}

/**
 * True for a notice about what the scan as a whole left out or wrote. The number of such notices
 * does not grow with the input, so all are shown.
 */
function isAboutScan({ type, place }: ScanNotice): boolean {
  return place === undefined && (type === 'info' || type === 'not-judged')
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
