export const NO_NAMES: readonly string[] = []

const sets = new WeakMap<readonly string[], ReadonlySet<string>>()

/** The set of a call's policy names. A webhook may have a thousand, and passes the same list each time. */
export function toNameSet(names: readonly string[]): ReadonlySet<string> {
  const set = sets.get(names) ?? new Set(names)
  sets.set(names, set)
  return set
}
