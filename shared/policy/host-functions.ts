/** What a host function reads of the image that is its first argument. */
export type Read = 'signatures' | 'attestations' | 'payload' | 'manifest' | 'tag' | 'platforms'

/** The host call that says whether an image's tag points to its digest. No expression can make it. */
export const TAG_CALL = 'resolveTag'

/** The host call that gives an image's `PlatformList`. No expression can make it. */
export const PLATFORMS_CALL = 'listPlatforms'

/** The functions that need a registry. The engine and every analysis know them from this table. */
export const IMAGE_CALLS: ReadonlyMap<string, Read> = new Map([
  ['verifyImageSignatures', 'signatures'],
  ['verifyAttestationSignatures', 'attestations'],
  ['extractPayload', 'payload'],
  ['getImageData', 'manifest'],
  ['image.GetMetadata', 'manifest'],
  ['image.getMetadata', 'manifest'],
  [TAG_CALL, 'tag'],
  [PLATFORMS_CALL, 'platforms'],
])

function selectReading(...reads: Read[]): ReadonlySet<string> {
  return new Set([...IMAGE_CALLS].filter(([, read]) => reads.includes(read)).map(([name]) => name))
}

/** The functions that count attestors. */
export const COUNTS = selectReading('signatures', 'attestations')

/** The functions whose second argument names an attestation. */
export const ATTESTATION_CALLS = selectReading('attestations', 'payload')

/** The functions that read an image's config. */
export const CONFIG_CALLS = selectReading('manifest')

/** The functions that read more of an image than who signed what. */
export const CONTENT_CALLS = selectReading('payload', 'manifest')
