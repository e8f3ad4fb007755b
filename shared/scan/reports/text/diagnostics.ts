import type { InputError } from '../../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import { printable } from '../../../reports/escape.ts'
import type { Printer } from '../../../reports/terminal/printer.ts'
import { isFailing, type ScanNotice, type ScanReport } from '../../report.ts'
import {
  formatInputError,
  formatPlace,
  formatSubject,
  type PolicyTitles,
} from '../common/format.ts'
import { listFindings } from '../common/groups.ts'
import { getStatus } from '../common/summary.ts'
import { formatEntry, formatList, INDENT, type Label, paintPlace } from './margin.ts'

const NOTICE_NOUNS: Readonly<Record<ScanNotice['type'], string>> = {
  'unused-policy': 'policies that matched nothing',
  'uncovered-file': 'files that no policy applies to',
  'stale-waiver': 'stale suppressions',
  assumed: 'assumptions',
  info: 'notes',
}

/** Renders each missing input once, with the policies and objects that need it. */
export function* renderUnknown(
  report: ScanReport,
  printer: Printer,
  titleOf: PolicyTitles,
): Generator<string> {
  const unknown = listFindings(report, (finding) => getStatus(finding) === 'unknown')
  if (unknown.length > 0) yield `${printer.paint('bold', '== Undecided')}\n`
  for (const same of groupsOf(unknown, ({ finding }) => finding.message)) {
    yield formatEntry(printer, 'unknown', same[0].finding.message)
    const policies = [...new Set(same.map(({ finding }) => finding.policy))]
    yield* formatList(
      printer,
      policies,
      (name) => INDENT + printer.quote('dim', `policy: ${titleOf(name)}`),
    )
    yield* formatList(
      printer,
      groupsOf(same, ({ finding }) => formatPlace(finding.place)),
      ([{ object, finding }]) =>
        `${INDENT}${paintPlace(printer, finding.place)}: ${printable(formatSubject(object))}`,
    )
    yield ''
  }
}

/** Renders every error without an excerpt, because an unreadable line could contain a secret. */
export function* renderErrors({ faults: errors }: ScanReport, printer: Printer): Generator<string> {
  if (errors.length === 0) return
  yield `${printer.paint('bold', '== Input errors')}\n`
  for (const same of groupByMessage(errors)) yield renderDiagnostic(printer, 'error', same)
  yield ''
}

/** A few notices of each type, and all that fail the scan. */
export function* renderNotices(report: ScanReport, printer: Printer): Generator<string> {
  if (report.notices.length === 0) return
  yield `${printer.paint('bold', '== Notices')}\n`
  for (const ofType of groupsOf(report.notices, ({ type }) => type)) {
    const [{ type }] = ofType
    const groups = groupByMessage(ofType)
    yield* isFailing(ofType[0], report)
      ? groups.map((same) => renderDiagnostic(printer, 'fail', same))
      : formatList(
          printer,
          groups,
          (same) => renderDiagnostic(printer, type === 'assumed' ? type : 'note', same),
          `more ${NOTICE_NOUNS[type]}`,
        )
  }
  yield ''
}

function groupByMessage(errors: readonly InputError[]): NonEmpty<InputError>[] {
  return groupsOf(errors, ({ message }) => message)
}

function renderDiagnostic(printer: Printer, label: Label, same: NonEmpty<InputError>): string {
  if (same.length === 1) return formatEntry(printer, label, formatInputError(same[0]))
  const places = same.flatMap(({ place }) => place ?? [])
  const lines = formatList(printer, places, (place) => INDENT + paintPlace(printer, place))
  return [formatEntry(printer, label, same[0].message), ...lines].join('\n')
}
