import { withoutDigest } from '../../../../image/pin.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import { type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import type { ImageList } from '../lists.ts'
import { type CreatedImage, excludesImage, isUsual } from './apply.ts'
import { mayCoverAny } from './overlap.ts'
import type { FilterTerm } from './types.ts'

// An image whose exception is past the budget of the match condition stays in the entry's name. A
// refresh can still list it, if only default deny is about that image. Without the exception, such an
// entry fails even while the registry is down, so the list's hash need not cover the exception.

/** The terms past the budget for which a refresh lists the images that run. */
export function listRefreshedTerms({ filter, policies }: ImageList): FilterTerm[] {
  const ids = policies.filter(isDefaultDeny).map(policyId)
  return filter.overBudget.filter(
    ({ policy, kind }) => ids.includes(policy) && kind !== 'uncovered',
  )
}

/** The policies of the list, and the signers' policies that count for it. */
export function listVerifying({ policies, signers }: ImageList): CompiledPolicy[] {
  return [...policies, ...signers.map(({ policy }) => policy)]
}

/** Until when an image is exempt. With `isByTag`, that holds only if its tag has its digest. */
interface Exemption {
  end: number
  isByTag: boolean
}

/** Returns a function that finds out whether such a term exempts an image from all that covers it. */
export function createOverBudgetFinder(list: ImageList) {
  const terms = listRefreshedTerms(list)
  const verifying = listVerifying(list)
  const findEnd = (created: CreatedImage, matched: CreatedImage) => {
    const matching = terms.filter((term) => excludesImage(term, matched))
    if (matching.length === 0) return 0
    const ends = verifying
      .filter(mayCoverAny([created.image]))
      .map((policy) =>
        matching
          .filter((term) => term.policy === policyId(policy))
          .reduce((last, { until = Number.POSITIVE_INFINITY }) => Math.max(last, until), 0),
      )
    return Math.min(...ends)
  }
  return (created: CreatedImage): Exemption | undefined => {
    if (!isUsual(created.image)) return undefined
    const end = findEnd(created, created)
    if (end > 0) return { end, isByTag: false }
    const image = withoutDigest(created.image)
    const ofTag = /:[^/]*$/.test(image) ? findEnd(created, { ...created, image }) : 0
    return ofTag > 0 ? { end: ofTag, isByTag: true } : undefined
  }
}
