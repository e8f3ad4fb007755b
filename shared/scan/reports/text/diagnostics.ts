import type { InputError } from '../../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import { printable } from '../../../reports/escape.ts'
import { isFailing, type ScanNotice, type ScanReport } from '../../report.ts'
import {
  formatInputError,
  formatPlace,
  formatSubject,
  type PolicyTitles,
} from '../common/format.ts'
import { listFindings } from '../common/groups.ts'
import { getStatus } from '../common/summary.ts'
import { INDENT, type Pen, type PenStyle } from './pen.ts'

const NOTICE_NOUNS: Readonly<Record<ScanNotice['type'], string>> = {
  'unused-policy': 'policies that matched nothing',
  'uncovered-file': 'files that no policy applies to',
  'stale-waiver': 'stale waivers',
  assumed: 'assumptions',
  info: 'notes',
}

/** Each thing that is missing once, with the policies and objects that need it. */
export function* renderUnknown(
  report: ScanReport,
  printer: Pen,
  titleOf: PolicyTitles,
): Generator<string> {
  const unknown = listFindings(report, (finding) => getStatus(finding) === 'unknown')
  if (unknown.length > 0) yield `${printer.paint('bold', '== Undecided')}\n`
  for (const same of groupsOf(unknown, ({ finding }) => finding.message)) {
    yield printer.entry('unknown', same[0].finding.message)
    const policies = [...new Set(same.map(({ finding }) => finding.policy))]
    yield* printer.folded(
      policies,
      (name) => INDENT + printer.quote('dim', `policy: ${titleOf(name)}`),
    )
    yield* printer.folded(
      groupsOf(same, ({ finding }) => formatPlace(finding.place)),
      ([{ object, finding }]) =>
        `${INDENT}${printer.place(finding.place)}: ${printable(formatSubject(object))}`,
    )
    yield ''
  }
}

/** Every error, without an excerpt: there is no telling what a line holds that could not be read. */
export function* renderErrors({ faults: errors }: ScanReport, printer: Pen): Generator<string> {
  if (errors.length === 0) return
  yield `${printer.paint('bold', '== Input errors')}\n`
  for (const same of groupByMessage(errors)) yield renderDiagnostic(printer, 'error', same)
  yield ''
}

/** A few notices of each type, and all that fail the scan. */
export function* renderNotices(report: ScanReport, printer: Pen): Generator<string> {
  if (report.notices.length === 0) return
  yield `${printer.paint('bold', '== Notices')}\n`
  for (const ofType of groupsOf(report.notices, ({ type }) => type)) {
    const [{ type }] = ofType
    const groups = groupByMessage(ofType)
    yield* isFailing(ofType[0], report)
      ? groups.map((same) => renderDiagnostic(printer, 'fail', same))
      : printer.folded(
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

function renderDiagnostic(printer: Pen, label: PenStyle, same: NonEmpty<InputError>): string {
  if (same.length === 1) return printer.entry(label, formatInputError(same[0]))
  const places = same.flatMap(({ place }) => place ?? [])
  const lines = printer.folded(places, (place) => INDENT + printer.place(place))
  return [printer.entry(label, same[0].message), ...lines].join('\n')
}
