import type { AppliedPolicy } from '../types.ts'

/** Returns a warning for each MutatingPolicy that is not idempotent or breaks a pinned image. */
export function describeRepeats(
  results: readonly Pick<AppliedPolicy, 'policy' | 'mutatesAgain' | 'breaksPin'>[],
): string[] {
  return results.flatMap(({ policy, mutatesAgain, breaksPin }) => {
    if (mutatesAgain)
      return `MutatingPolicy ${policy} changes its own result again, so an object that passes it twice, as a template and its Pod do, is changed twice: make it skip what it has changed already`
    return breaksPin === undefined
      ? []
      : `MutatingPolicy ${policy} ${breaksPin}; the Pods of a pinned template have such images: keep the end of the image, as in c.image.startsWith('OLD/') ? c.image.replace('OLD/', 'NEW/', 1) : c.image, or leave it as it is if c.image.contains('@')`
  })
}
