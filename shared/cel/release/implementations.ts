import { formatsWith } from '../library/format.ts'
import { range } from '../library/lists.ts'
import { int, type Library, overload } from '../run/implementation.ts'
import { CelError } from '../values.ts'
import { boundedQuantities } from './quantity.ts'

const nonNegativeRange = overload('lists.range', [int], (count) =>
  count < 0 ? new CelError(`lists.range: size must be non-negative, got ${count}`) : range(count),
)

/**
 * Adapts a library to a Kubernetes minor version, replacing or removing the functions that differ.
 */
export function implementationsOf(minor: number, library: Library): Library {
  const { int64_to_duration: _, ...kept } = library
  if (minor < 37) return kept
  return {
    ...kept,
    ...formatsWith('×'),
    lists_range: nonNegativeRange,
    ...(minor >= 38 && boundedQuantities),
  }
}
