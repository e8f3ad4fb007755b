import { isPinned } from '../../image/pin.ts'
import { readsObject } from '../../policy/digest-reads.ts'
import { TAG_CALL } from '../../policy/host-functions.ts'
import { getImages } from '../../policy/images.ts'
import { matchConditions } from '../../policy/match-conditions.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { withoutDigestsOf } from '../../policy/tags.ts'
import type { CachedRun } from '../apply-policies.ts'
import { withLookups } from '../host-calls/lookups.ts'

/**
 * Selects the signers' policies whose match conditions are false only because images are
 * pinned, and returns them without conditions. Default deny would otherwise deny a signed tag for the
 * digest that mutate has added. A digest counts only if its tag points to it, so writing one by hand
 * admits no image that the tag would not.
 */
export function selectMatchingAsTags(
  unmatched: readonly PreparedPolicy[],
  view: RequestView,
  run: CachedRun,
): Promise<PreparedPolicy[]> {
  // A condition can also read the images that its policy does not cover.
  const { extraction } = view
  const containers =
    extraction.status === 'ok' ? extraction.found.images.map(({ image }) => image) : []
  return withLookups(run, (lookups) =>
    unmatched
      .filter((prepared) => {
        const found = readsObject(prepared.policy.matchConditions) && getImages(prepared, view)
        const all = found && found.status === 'ok' ? [...found.all, ...containers] : []
        const pinned = [...new Set(all)].filter(isPinned)
        const host = lookups(prepared.policy)
        const matchesWithout = (images: readonly string[]) =>
          images.length > 0 &&
          matchConditions(prepared, withoutDigestsOf(images, view), host).status === 'matched'
        const isOfTag = (image: string) => {
          const answer = host({ name: TAG_CALL, args: [image] })
          return answer.kind === 'value' && answer.value === true
        }
        return matchesWithout(pinned) && matchesWithout(pinned.filter(isOfTag))
      })
      .map((prepared) => ({ ...prepared, matchConditions: [] })),
  )
}
