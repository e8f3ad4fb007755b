import { grouped } from '../../grouped.ts'
import type { FieldFix, ScanFinding, ScannedObject, ScanRegion } from '../report.ts'
import { type FieldEdit, toLineageKeys, toPathKey } from './edit.ts'

/** An edit and the findings that suggest it. */
export interface PlannedEdit extends FieldEdit {
  place: ScanRegion
  findings: ScanFinding[]
  /** Why the edit is not attempted. */
  objection: string | undefined
}

/** Collects one edit for each field that has a fix in an unsuppressed finding. */
export function collectEdits({ findings }: ScannedObject): PlannedEdit[] {
  const wishes = findings
    .filter(({ verdict, waiver }) => verdict !== 'unknown' && waiver === undefined)
    .flatMap((finding) =>
      finding.fields.flatMap(({ path, fix, place }) => (fix ? { path, fix, place, finding } : [])),
    )
  const byPath = grouped(wishes, ({ path }) => toPathKey(path))
  return [...byPath.values()].flatMap((same) => {
    const [first] = same
    // An edit of a parent settles everything inside it.
    if (!first || toLineageKeys(first.path.slice(0, -1)).some((parent) => byPath.has(parent)))
      return []
    const { path, fix, place } = first
    const rival = same.find((other) => formatFix(other.fix) !== formatFix(fix))
    const conflict =
      rival &&
      `${first.finding.policy} wants ${formatFix(fix)}, but ${rival.finding.policy} wants ${formatFix(rival.fix)}`
    const objection = findObjection(first) ?? conflict
    return { path, fix, place, findings: same.map(({ finding }) => finding), objection }
  })
}

function findObjection({ path, fix }: FieldEdit): string | undefined {
  // The indices would shift, so the next scan could not confirm it.
  const isItem = fix.type === 'remove' && typeof path.at(-1) === 'number'
  return isItem ? 'list items are never removed' : undefined
}

function formatFix(fix: FieldFix): string {
  return fix.type === 'set' ? JSON.stringify(fix.value) : 'it removed'
}
