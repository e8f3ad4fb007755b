import type { CallContext } from '../../registry/fetch.ts'
import type { RevocationOptions } from './lookup.ts'
import type { RevocationSource } from './types.ts'

/** Returns the `RevocationSource` of a review. */
export type RevocationLoader = (review: CallContext) => Promise<RevocationSource>

/** An instance's loader, which imports the OCSP and CRL code on first use. */
export function revocationLoader(options: RevocationOptions): RevocationLoader {
  let sourceFor: ((review: CallContext) => RevocationSource) | undefined
  return async (review) => {
    const { createRevocation } = await import('./lookup.ts')
    // Concurrent reviews share the first instance, and so its cache.
    sourceFor ??= createRevocation(options)
    return sourceFor(review)
  }
}
