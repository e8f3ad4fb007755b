export type ShapeGuard = (value: unknown) => boolean

/** A guard that accepts only these strings. */
export const among =
  (...words: readonly string[]): ShapeGuard =>
  (value) =>
    typeof value === 'string' && words.includes(value)
