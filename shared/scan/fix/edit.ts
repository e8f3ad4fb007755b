import type { FieldFix, FieldSteps } from '../report.ts'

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
