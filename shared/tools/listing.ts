/** Writes how many were left out: `String` gives `1200`, and `numberText` gives `1,200`. */
type FormatCount = (count: number) => string

/** Joins the first `max` names and counts the others, as in `a, b and 3 more`. */
export function joinFirst(names: readonly string[], max: number, format?: FormatCount): string {
  return joinShown(names.slice(0, max), names.length, format)
}

/** Like `joinFirst`, where the caller has chosen which of the `total` names to show. */
export function joinShown(
  shown: readonly string[],
  total: number,
  format: FormatCount = String,
): string {
  const rest = total - shown.length
  return shown.join(', ') + (rest > 0 ? ` and ${format(rest)} more` : '')
}

/** A message lists this many names, and counts the others. */
export const MAX_NAMES = 5

/** Like `joinFirst`, for a few of the distinct names in sorted order. */
export function listSome(names: readonly string[]): string {
  return joinFirst([...new Set(names)].sort(), MAX_NAMES)
}
