import { getImages } from '../../../policy/images.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import type { ImageCoverage } from '../ports.ts'
import type { Examination } from './checks.ts'
import type { Outcomes } from './types.ts'

/**
 * Records which images each image policy covers. The outcome alone does not say, because a policy
 * also passes an object if it matches none of its images.
 */
export async function withCoverage(
  outcomes: Outcomes,
  policies: readonly PreparedPolicy[],
  { view, callCache }: Examination,
): Promise<Outcomes> {
  const list = (prepared: PreparedPolicy) => {
    const found = getImages(prepared, view)
    return found.status === 'error' ? undefined : Object.values(found.map).flat()
  }
  for (const prepared of policies) {
    const outcome = outcomes.get(prepared.policy)
    // A policy that an exception skipped still covers its images, since the exception is reported
    // separately.
    if (!outcome || ('skipped' in outcome && outcome.leftOutBy !== 'exception')) continue
    const { value: coverage } = await callCache.watch(async (): Promise<ImageCoverage> => {
      const matched = list(prepared)
      const all = prepared.references.length > 0 ? list({ ...prepared, references: [] }) : matched
      return (all ?? []).map((image) => [toRepository(image), matched?.includes(image) ?? true])
    })
    outcomes.set(prepared.policy, { ...outcome, coverage })
  }
  return outcomes
}

/**
 * Returns the image as written, but without its tag and digest, which pinning and upgrades change.
 */
function toRepository(image: string): string {
  return image.replace(/@[^/]*$/, '').replace(/:[^/:]*$/, '')
}
