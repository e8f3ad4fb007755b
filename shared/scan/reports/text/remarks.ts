import type { InputError } from '../../../apiserver/source.ts'
import { groupsOf, type NonEmpty } from '../../../grouped.ts'
import { printable } from '../../../reports/escape.ts'
import { isFailing, type ScanNotice, type ScanReport } from '../../report.ts'
import { findingsOf } from '../common/groups.ts'
import { statusOf } from '../common/summary.ts'
import { describeFailingField, type PolicyTitles, placeText, subjectText } from '../common/words.ts'
import { INDENT, type Pen, type PenStyle } from './pen.ts'

const NOTICE_NOUNS: Readonly<Record<ScanNotice['type'], string>> = {
  'unused-policy': 'policies that matched nothing',
  'uncovered-file': 'files that no policy applies to',
  'stale-waiver': 'stale waivers',
  assumed: 'assumptions',
  info: 'notes',
}

/** Each thing that is missing once, with the policies and objects that need it. */
export function* unknownSection(
  report: ScanReport,
  pen: Pen,
  titleOf: PolicyTitles,
): Generator<string> {
  const unknown = findingsOf(report, (finding) => statusOf(finding) === 'unknown')
  if (unknown.length > 0) yield `${pen.paint('bold', '== Undecided')}\n`
  for (const same of groupsOf(unknown, ({ finding }) => finding.message)) {
    yield pen.entry('unknown', same[0].finding.message)
    const policies = [...new Set(same.map(({ finding }) => finding.policy))]
    yield* pen.folded(policies, (name) => INDENT + pen.quote('dim', `policy: ${titleOf(name)}`))
    yield* pen.folded(
      groupsOf(same, ({ finding }) => placeText(finding.place)),
      ([{ object, finding }]) =>
        `${INDENT}${pen.place(finding.place)}: ${printable(subjectText(object))}`,
    )
    yield ''
  }
}

/** Every error, without an excerpt: there is no telling what a line holds that could not be read. */
export function* errorSection({ faults: errors }: ScanReport, pen: Pen): Generator<string> {
  if (errors.length === 0) return
  yield `${pen.paint('bold', '== Input errors')}\n`
  for (const same of byMessage(errors)) yield remark(pen, 'error', same)
  yield ''
}

/** A few notices of each type, and all that fail the scan. */
export function* noticeSection(report: ScanReport, pen: Pen): Generator<string> {
  if (report.notices.length === 0) return
  yield `${pen.paint('bold', '== Notices')}\n`
  for (const ofType of groupsOf(report.notices, ({ type }) => type)) {
    const [{ type }] = ofType
    const groups = byMessage(ofType)
    yield* isFailing(ofType[0], report)
      ? groups.map((same) => remark(pen, 'fail', same))
      : pen.folded(
          groups,
          (same) => remark(pen, type === 'assumed' ? type : 'note', same),
          `more ${NOTICE_NOUNS[type]}`,
        )
  }
  yield ''
}

function byMessage(errors: readonly InputError[]): NonEmpty<InputError>[] {
  return groupsOf(errors, ({ message }) => message)
}

function remark(pen: Pen, label: PenStyle, same: NonEmpty<InputError>): string {
  if (same.length === 1) return pen.entry(label, describeFailingField(same[0]))
  const places = same.flatMap(({ place }) => place ?? [])
  const lines = pen.folded(places, (place) => INDENT + pen.place(place))
  return [pen.entry(label, same[0].message), ...lines].join('\n')
}
