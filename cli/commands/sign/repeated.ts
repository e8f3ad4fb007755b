import { kmsFrom } from '#functions/adapters/ports.ts'
import type { RegistrySession } from '#shared/registry/types.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import type { SigningSubject } from './images.ts'
import type { SigningKey } from './key.ts'
import type { SigningOptions } from './options.ts'

/** A key-based signature that is about to be made, without a log entry or timestamp. */
export interface Intended {
  key: SigningKey
  annotations: Record<string, string>
  layout: SigningOptions['layout']
}

/**
 * True if the image already has an equivalent signature in this layout. The real verifier decides,
 * so a forged signature is not accepted. An inconclusive result is false.
 */
export async function isSignedAlready(
  { reference, store, descriptor }: SigningSubject,
  { key, annotations, layout }: Intended,
  registry: RegistrySession,
): Promise<boolean> {
  const attestor = await createCosignKeyAttestor({
    name: 'signer',
    data: key.pem,
    hashAlgorithm: key.hash,
    annotations,
  })
  // The public key is at hand, so KMS is never called.
  const kms = createKmsKeys({ port: kmsFrom({ env: {} }), now: Date.now })
  const { candidates } = await createVerifier({ now: Date.now, kms, thorough: true }).verifyImage(
    { reference, repository: store, descriptor },
    attestor,
    { cluster: 'command-line', registry, signal: registry.context.signal },
  )
  return candidates.some(({ source, verified }) => verified && source === layout)
}
