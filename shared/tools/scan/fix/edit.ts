import { grouped } from '../../grouped.ts'
import type { FieldFix, FieldSteps, ScanFinding, ScannedObject, ScanRegion } from '../report.ts'

/** An edit and the findings that suggest it. */
export interface PlannedEdit extends FieldEdit {
  place: ScanRegion
  findings: ScanFinding[]
  /** Why the edit is not attempted. */
  objection: string | undefined
}

/** A fix for one field of an object. */
export interface FieldEdit {
  path: FieldSteps
  fix: FieldFix
}

/** Receives the reason why an edit is not made. */
export type RefuseEdit = (edit: FieldEdit, why: string) => void

export function toPathKey(path: FieldSteps): string {
  return JSON.stringify(path)
}

/** The keys of a path and of all its parents but the root. */
export function toLineageKeys(path: FieldSteps): string[] {
  return path.map((_, index) => toPathKey(path.slice(0, index + 1)))
}

/** The same for the same field of every item of a list. */
export function toPatternKey(path: FieldSteps): string {
  return toPathKey(path.map((step) => (typeof step === 'number' ? 0 : step)))
}

/** A test for being one of these fields, inside one, or around one. */
export function createOverlapTest(
  fields: readonly { path: FieldSteps }[],
): (field: { path: FieldSteps }) => boolean {
  const own = new Set(fields.map(({ path }) => toPathKey(path)))
  const around = new Set(fields.flatMap(({ path }) => toLineageKeys(path)))
  return ({ path }) =>
    around.has(toPathKey(path)) || toLineageKeys(path).some((key) => own.has(key))
}

export function splitInHalves<T>(items: readonly T[]): T[][] {
  const middle = Math.ceil(items.length / 2)
  return [items.slice(0, middle), items.slice(middle)]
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
