import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { TAG } from '../der.ts'
import { malformed } from '../untrusted.ts'
import { readSignatureAlgorithm } from '../x509/algorithm.ts'
import type { Certificate } from '../x509/certificate.ts'
import { verifyUnder } from '../x509/chain.ts'
import type { Extension } from '../x509/extensions.ts'
import { DerReader, readTime, smallInteger } from '../x509/reader.ts'
import type { CertificateStatus, RevocationStatus } from './types.ts'

/** How far the beginning of an OCSP response or a CRL may lie ahead, milliseconds: the difference between two clocks. */
const REVOCATION_SKEW_MS = 5000

/** OIDs of the extensions that CRLs and OCSP responses share. */
export const REASON_CODE = '2.5.29.21'
export const INVALIDITY_DATE = '2.5.29.24'

/** CRLReason (RFC 5280 section 5.3.1), by its number. */
const REASONS = [
  'unspecified',
  'keyCompromise',
  'cACompromise',
  'affiliationChanged',
  'superseded',
  'cessationOfOperation',
  'certificateHold',
  'reserved',
  'removeFromCRL',
  'privilegeWithdrawn',
  'aACompromise',
] as const

export const ENUMERATED = 0x0a

/**
 * False for a certificate whose issuer offers neither OCSP nor CRLs: it is treated as good, as the
 * Notary Project specifies.
 */
export function hasRevocationInfo({ ocspUrls = [], crlUrls }: Certificate): boolean {
  return ocspUrls.length > 0 || crlUrls !== undefined
}

/** The status of a chain in which no certificate below the root names a responder. */
export const NOTHING_TO_ASK: RevocationStatus = {
  status: 'good',
  detail: 'no certificate has an OCSP or CRL URL',
}

/** An unknown status and why. */
export function unknown(detail: string): CertificateStatus {
  return { status: 'unknown', detail }
}

/** Turns a failed lookup or a bad response into an unknown status. Rethrows programming errors. */
export function asUnknown(thrown: unknown): CertificateStatus {
  if (!(thrown instanceof AdmissionError)) throw thrown
  return unknown(thrown.message)
}

/** True for `certificateHold`, a revocation that can be lifted. */
export function isHeld(result: CertificateStatus): boolean {
  return result.status === 'revoked' && result.reason === 'certificateHold'
}

/** The name of the reason in an ENUMERATED. Throws `SIGNATURE_MALFORMED` for one that does not exist. */
export function readReason(reader: DerReader): (typeof REASONS)[number] {
  const reason = REASONS[smallInteger(reader.next(ENUMERATED).content, 'revocation reason')]
  reader.end()
  if (reason === undefined || reason === 'reserved') throw malformed('unknown revocation reason')
  return reason
}

/** The `invalidityDate` extension as `invalidFrom`, if present. */
export function readInvalidityDate(extensions: readonly Extension[]): { invalidFrom?: number } {
  const date = extensions.find(({ oid }) => oid === INVALIDITY_DATE)
  if (date === undefined) return {}
  const [element, ...more] = new DerReader(date.value, 'invalidityDate').rest()
  if (element === undefined || more.length > 0) throw malformed('invalidityDate is not a time')
  return { invalidFrom: readTime(element, 'invalidityDate') }
}

/** The OID of the first unsupported critical extension, which makes its container unusable. */
export function unsupported(
  extensions: readonly Extension[],
  understood: readonly string[],
): string | undefined {
  return extensions.find(({ oid, critical }) => critical && !understood.includes(oid))?.oid
}

/**
 * Why a CRL or OCSP response is not current, or undefined. Both bounds are inclusive. `thisUpdate`
 * tolerates clock skew, since some responders sign on demand.
 */
export function whyNotCurrent(thisUpdate: number, nextUpdate: number, now: number) {
  if (nextUpdate < thisUpdate) throw malformed('it ends before it begins')
  if (thisUpdate > now + REVOCATION_SKEW_MS) return 'is not valid yet'
  return now > nextUpdate ? 'has expired' : undefined
}

/** The end of a signed structure: its AlgorithmIdentifier's content and the signature. */
export function readSignature(reader: DerReader): { algorithm: Bytes; signature: Bytes } {
  const algorithm = reader.next(TAG.sequence).content
  const bits = reader.next(TAG.bitString).content
  if (bits[0] !== 0) throw malformed('a signature is not whole bytes')
  return { algorithm, signature: bits.subarray(1) }
}

/** True when the key signed the message. False too for algorithms that are not verified here, SHA-1 among them. */
export async function isSignedBy(
  spki: Bytes,
  message: Bytes,
  { algorithm, signature }: { algorithm: Bytes; signature: Bytes },
): Promise<boolean> {
  const named = readSignatureAlgorithm(algorithm, 'signature algorithm')
  return named !== undefined && verifyUnder(spki, named, message, signature)
}
