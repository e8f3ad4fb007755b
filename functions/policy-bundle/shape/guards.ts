/** Checks the shape of a value in a policy bundle. */
export type ShapeGuard = (value: unknown) => boolean

/** A guard that accepts only these strings. */
export const among =
  (...words: readonly string[]): ShapeGuard =>
  (value) =>
    typeof value === 'string' && words.includes(value)

/** True for an object that is not null or an array. */
export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
