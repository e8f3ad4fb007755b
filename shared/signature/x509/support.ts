import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { isContentError } from '../untrusted.ts'
import { describeAlgorithm, readSignatureAlgorithm } from './algorithm.ts'
import { type Certificate, describeCertificate } from './certificate.ts'
import { getKey } from './chain.ts'

/** Why a certificate, chain or timestamp is not accepted. */
export interface Failure {
  /** `refused` is definite. `unsupported` means that it may be valid, but cannot be checked here. */
  status: 'refused' | 'unsupported'
  reason: string
}

/** Why signatures by the certificate's key cannot be checked, or undefined when they can. */
export async function whyUnsupportedKey(certificate: Certificate): Promise<string | undefined> {
  try {
    await getKey(certificate.spki)
    return undefined
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError) || thrown.code !== 'KEY_INVALID') throw thrown
    return `${describeCertificate(certificate)} has a key that is not supported (${thrown.message})`
  }
}

/** Why the issuer's signature on the certificate cannot be checked, or undefined when it can. */
export function whyUnsupportedSignature(certificate: Certificate): string | undefined {
  const { algorithm } = certificate
  const describe = (name: string) =>
    `${describeCertificate(certificate)} is signed with ${name}, which is not supported`
  try {
    const isSupported = readSignatureAlgorithm(algorithm, 'signature algorithm') !== undefined
    return isSupported ? undefined : describe(describeAlgorithm(algorithm))
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError && isContentError(thrown))) throw thrown
    return describe('a malformed algorithm identifier')
  }
}

/** Names the certificate's first unknown critical extension, if it has one. */
export function whyUnsupportedExtension(certificate: Certificate): string | undefined {
  const [oid] = certificate.unhandled
  if (oid === undefined) return undefined
  return `${describeCertificate(certificate)} has the critical extension ${oid}, which is not supported`
}

/** cosign accepts a version 1 certificate as a trust anchor, although nothing marks it as a CA. */
export function whyUnsupportedAnchor(anchor: Certificate): string | undefined {
  if (anchor.values.size > 0) return undefined
  return `${describeCertificate(anchor)} has no extensions that mark it as a CA, which is not supported`
}

/**
 * Reads an extension that `parseCertificate` leaves alone, because Notary must ignore it. Returns
 * undefined if the certificate has none, and throws `UnreadableExtension` if it is malformed.
 */
export function readExtension<T>(
  certificate: Certificate,
  oid: string,
  parse: (value: Bytes) => T,
): T | undefined {
  const value = certificate.values.get(oid)
  try {
    return value && parse(value)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError && isContentError(thrown))) throw thrown
    throw new UnreadableExtension(
      `extension ${oid} of ${describeCertificate(certificate)} cannot be read: ${thrown.message}`,
    )
  }
}

/** Thrown for a malformed constraint. It never leaves `checkConstraints`. */
export class UnreadableExtension extends Error {}
