/**
 * Whose images a value depends on. The review of an update has either the containers and init
 * containers of a Pod (`workload`) or its `ephemeral` containers, so the two groups are evaluated at
 * different times. That is safe unless the dependency is `joint`.
 *
 * - `either`: one group, but it is not known which, as in `images[name]`.
 * - a number: the group of the current item of the loop with that node id.
 * - `each`: both groups, and the value is the union of what each group gives alone.
 * - `joint`: both groups in any other way, such as a limit on the total number of images.
 */
export type Group = 'workload' | 'ephemeral' | number | 'either' | 'each' | 'joint' | undefined

/** True where two values with this dependency are certain to depend on the same single group. */
export function isSingle(group: Group): boolean {
  return group === 'workload' || group === 'ephemeral' || typeof group === 'number'
}

/** The dependency of an arbitrary function of two values. */
export function product(a: Group, b: Group): Group {
  if (a === undefined || b === undefined) return a ?? b
  return a === b && isSingle(a) ? a : 'joint'
}

/** The dependency of a union: two lists concatenated, or two prohibitions that must both hold. */
export function union(a: Group, b: Group): Group {
  const group = product(a, b)
  return group === 'joint' && a !== 'joint' && b !== 'joint' ? 'each' : group
}

/** The dependency of a value that is one of two. */
export function oneOf(a: Group, b: Group): Group {
  const group = union(a, b)
  return group === 'each' && a !== 'each' && b !== 'each' ? 'either' : group
}
