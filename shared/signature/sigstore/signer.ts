import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import type { VerifyingKey } from '../keys/key.ts'
import type { HashAlgorithm } from '../types.ts'
import { UnsupportedForm } from '../unsupported.ts'
import type { Certificate } from '../x509/certificate.ts'
import { getKey } from '../x509/chain.ts'
import type { Evidence } from './bundle.ts'
import { Refusal } from './refusal.ts'
import type { SigstoreSigner } from './types.ts'

/** The key that a signature must verify under, and its certificate. */
export interface SignerKey {
  key: VerifyingKey
  /** SubjectPublicKeyInfo. */
  spki: Bytes
  hashAlgorithm?: HashAlgorithm
  /** The certificate or public key that a log entry may name, DER. */
  verifiers: readonly Bytes[]
  /** The certificate still to be verified; undefined when the key is trusted directly. */
  certificate: Certificate | undefined
}

/**
 * The configured key, else that of the pinned certificate, else that of the certificate in the
 * evidence. Throws `Refusal`.
 */
export async function getSignerKey(signer: SigstoreSigner, evidence: Evidence): Promise<SignerKey> {
  if ('key' in signer) return { ...signer, verifiers: [signer.spki], certificate: undefined }
  const pinned = 'certificate' in signer ? signer.certificate.leaf : undefined
  const certificate = pinned ?? evidence.certificate
  if (certificate === undefined) {
    throw new Refusal('signature has no signing certificate')
  }
  const { der, spki } = certificate
  const key = await getKey(spki).catch(refuseUnsupportedKey)
  // The signer may have logged either the pinned certificate or its bare key.
  const verifiers = pinned === undefined ? [der] : [der, spki]
  const isKeyAlone = 'certificate' in signer && signer.certificate.anchors.length === 0
  return { key, spki, verifiers, certificate: isKeyAlone ? undefined : certificate }
}

/** An unsupported key in a published certificate is no configuration error. */
function refuseUnsupportedKey(thrown: unknown): never {
  if (!(thrown instanceof AdmissionError) || thrown.code !== 'KEY_INVALID') throw thrown
  throw new UnsupportedForm(`certificate: ${thrown.message}`)
}
