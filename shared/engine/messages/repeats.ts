import type { AppliedPolicy } from '../types.ts'

/** Returns a warning for each MutatingPolicy that is not idempotent or breaks a pinned image. */
export function describeRepeats(
  results: readonly Pick<AppliedPolicy, 'policy' | 'mutatesAgain' | 'breaksPin'>[],
): string[] {
  return results.flatMap(({ policy, mutatesAgain, breaksPin }) => {
    if (mutatesAgain)
      return `MutatingPolicy ${policy} changes its own result again, so it can change an object twice, such as a Pod whose template it has changed; make the policy skip what it has already changed`
    return breaksPin === undefined
      ? []
      : `MutatingPolicy ${policy} ${breaksPin}. Pods from a pinned template have such images, so keep the digest, as in c.image.startsWith('OLD/') ? c.image.replace('OLD/', 'NEW/', 1) : c.image, or skip the image if c.image.contains('@')`
  })
}
