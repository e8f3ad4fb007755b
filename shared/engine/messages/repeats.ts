import type { AppliedPolicy } from '../types.ts'

/** A warning for each MutatingPolicy that changes its own result again. */
export function describeRepeats(
  results: readonly Pick<AppliedPolicy, 'policy' | 'mutatesAgain'>[],
): string[] {
  return results
    .filter(({ mutatesAgain }) => mutatesAgain)
    .map(
      ({ policy }) =>
        `MutatingPolicy ${policy} changes its own result again, so an object that passes it twice, as a template and its Pod do, is changed twice: make it skip what it has changed already`,
    )
}
