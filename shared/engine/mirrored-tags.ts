import { withDigest } from '../image/reference.ts'
import type { RequestView } from '../policy/request-view.ts'
import type { Applied } from './apply-policies.ts'
import { evaluateAll } from './evaluation.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { findDigest, groupByTag, patchView } from './pinning.ts'
import { applyPins, type Pin } from './pins.ts'

export interface MirroredTags {
  applied: Pick<Applied, 'policies' | 'exemptions'>
  /** The object with its tags. */
  view: RequestView
  pins: readonly Pin[]
  resolver: Resolver
  /** Keeps the answers, so that the evaluation that follows asks nobody again. */
  callCache: CallCache
}

/**
 * Replaces a mirror's digest for a tag by the origin's, unless the mirror's is signed and fails no
 * policy. A cache can hold an old image under a tag, or an index of only the platforms that it has
 * fetched, which nobody has signed and no list blocks. If the origin fails, the digest stays.
 */
export async function checkMirroredTags(
  digests: ReadonlyMap<string, string>,
  { applied: { policies, exemptions }, view, pins, resolver, callCache }: MirroredTags,
): Promise<ReadonlyMap<string, string>> {
  if (digests.size === 0 || !resolver.hasMirrors) return digests
  const pinnedView = patchView(view, applyPins(pins, digests))
  const findings = await evaluateAll(policies, pinnedView, { callCache, resolver, exemptions })
  // An error names no image, so it casts doubt on all.
  const isDoubtful = (image: string) =>
    findings.some(
      ({ images, status, prepared: { policy } }) =>
        status === 'error' ||
        (status === 'fail' && images.includes(image)) ||
        callCache.evidence(policy, image) === 'attempted',
    )
  const byTag = groupByTag(pins)
  const checked = [...digests].map(async ([tag, digest]): Promise<[string, string]> => {
    if (!isDoubtful(withDigest(tag, digest))) return [tag, digest]
    return [tag, await findDigest(tag, byTag.get(tag) ?? [], 'pin', resolver).catch(() => digest)]
  })
  return new Map(await Promise.all(checked))
}
