import type { CallContext } from '../../http/context.ts'
import type { AwsSignerPort } from '../../ports.ts'
import type { RevocationOptions } from './lookup.ts'
import type { RevocationSource } from './types.ts'

export interface RevocationLoader {
  /** Returns the `RevocationSource` of a review. */
  (review: CallContext): Promise<RevocationSource>
  /** What is asked instead about signatures of AWS Signer. */
  awsSigner?: AwsSignerPort | undefined
}

/** An instance's loader, which imports the OCSP and CRL code on first use. */
export function revocationLoader({
  awsSigner,
  ...options
}: RevocationOptions & Pick<RevocationLoader, 'awsSigner'>): RevocationLoader {
  let sourceFor: ((review: CallContext) => RevocationSource) | undefined
  const load = async (review: CallContext) => {
    const { createRevocation } = await import('./lookup.ts')
    // Concurrent reviews share the first instance, and so its cache.
    sourceFor ??= createRevocation(options)
    return sourceFor(review)
  }
  return Object.assign(load, { awsSigner })
}
