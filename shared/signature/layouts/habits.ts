import { Cache } from '../../cache.ts'
import type { LayoutResult } from './examine.ts'

/**
 * How long the place of a signer's last signature is searched alone, milliseconds: enough for a
 * manifest and a blob from a nearby registry, and little to lose if the signer has changed tools.
 */
export const LAYOUT_HEAD_START_MS = 250

/** The searches of both places where cosign stores signatures. Neither rejects. */
export type CosignLayouts = Readonly<Record<'tag' | 'bundle', () => Promise<LayoutResult>>>

type Place = keyof CosignLayouts

/**
 * Where each signer's last good signature was. Signers keep to their tool, so looking there first
 * saves the requests for the other place. It decides the order only: nothing is rejected before both
 * places are searched.
 */
export class LayoutHabits {
  readonly #last = new Cache<Place>()

  /**
   * The results so far once one has verified, else both: a referrers API that stalls must not hold
   * up an image whose tag signature is good.
   */
  search(signer: string, layouts: CosignLayouts): Promise<readonly LayoutResult[]> {
    const usual = this.#last.get(signer, 0)
    return new Promise((resolve) => {
      const results: LayoutResult[] = []
      const unasked = new Set<Place>(['tag', 'bundle'])
      const askRest = () => unasked.forEach(ask)
      const timer = usual && setTimeout(askRest, LAYOUT_HEAD_START_MS)
      const ask = (place: Place) => {
        unasked.delete(place)
        void layouts[place]().then((result) => {
          clearTimeout(timer)
          results.push(result)
          const isVerified = result.signer !== undefined
          if (!isVerified && results.length < 2) return askRest()
          if (results.find(({ signer }) => signer !== undefined) === result) {
            this.#last.set(signer, place, Number.POSITIVE_INFINITY)
          }
          resolve(results.toSorted((a, b) => (a.source < b.source ? 1 : -1)))
        })
      }
      if (usual === undefined) askRest()
      else ask(usual)
    })
  }
}
