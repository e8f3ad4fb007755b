import { type Bytes, equal } from '../../bytes.ts'
import { importVerifyingKey, type SignatureAlgorithm, type VerifyingKey } from '../keys/key.ts'
import { readSignatureAlgorithm } from './algorithm.ts'
import { type Certificate, describeCertificate } from './certificate.ts'
import { TIME_STAMPING } from './leaf.ts'

/** anyExtendedKeyUsage. */
const ANY_PURPOSE = '2.5.29.37.0'

/** True when the signature over the message verifies under this key and exactly this algorithm. Throws `KEY_INVALID` for the key. */
export async function verifyUnder(
  spki: Bytes,
  { scheme, hash }: SignatureAlgorithm,
  message: Bytes,
  signature: Bytes,
): Promise<boolean> {
  const key = await getKey(spki, scheme === 'RSASSA_PSS' ? scheme : 'RSASSA_PKCS1_V1_5')
  const verified = await key.verify(message, signature, hash)
  return verified?.scheme === scheme && verified.hash === hash
}

/** Imported keys, cached for the life of their certificate object: anchors are used repeatedly. */
const imported = {
  RSASSA_PKCS1_V1_5: new WeakMap<Bytes, VerifyingKey>(),
  RSASSA_PSS: new WeakMap<Bytes, VerifyingKey>(),
}

/** The key of a parsed certificate, imported once. Throws `KEY_INVALID` for one outside the algorithm table. */
export async function getKey(
  spki: Bytes,
  rsa: keyof typeof imported = 'RSASSA_PKCS1_V1_5',
): Promise<VerifyingKey> {
  const known = imported[rsa].get(spki)
  if (known !== undefined) return known
  const key = await importVerifyingKey(spki, rsa)
  imported[rsa].set(spki, key)
  return key
}

/**
 * True when the issuer's key signed the certificate and the issuer's name is in it. False too for
 * signature algorithms that are not verified here, SHA-1 and MD5 among them. Throws `KEY_INVALID`
 * for an issuer's key outside the algorithm table.
 */
export async function isIssuedBy(certificate: Certificate, issuer: Certificate): Promise<boolean> {
  if (!equal(certificate.issuer.der, issuer.subject.der)) return false
  const algorithm = readSignatureAlgorithm(certificate.algorithm, 'signature algorithm')
  if (algorithm === undefined) return false
  return verifyUnder(issuer.spki, algorithm, certificate.tbs, certificate.signature)
}

/** Why the certificate may not issue others at this depth (number of CA certificates below it), or undefined when it may. */
export function whyNotAuthority(certificate: Certificate, depth: number): string | undefined {
  const { basicConstraints, keyUsage } = certificate
  const name = describeCertificate(certificate)
  if (basicConstraints?.ca !== true) return `${name} is not a certificate authority`
  if ((basicConstraints.pathLength ?? depth) < depth)
    return `${name} has a path length limit that the chain exceeds`
  if (keyUsage !== undefined && !keyUsage.usages.has('keyCertSign')) {
    return `${name} may not sign certificates`
  }
  return undefined
}

/** True when issuer and subject are the same name, as in a root. */
export function isSelfIssued({ issuer, subject }: Certificate): boolean {
  return equal(issuer.der, subject.der)
}

/** True when every certificate is valid at this instant, bounds included. */
export function areValidAt(chain: readonly Certificate[], at: number): boolean {
  return chain.every(({ notBefore, notAfter }) => notBefore <= at && at <= notAfter)
}

/** True when the certificate's purposes, if it limits them, include this one. */
export function allows({ extendedKeyUsage }: Certificate, purpose: string): boolean {
  const purposes = extendedKeyUsage?.purposes
  return purposes === undefined || purposes.includes(purpose) || purposes.includes(ANY_PURPOSE)
}

/** Why a CA may not issue certificates for this purpose, or undefined when it may. */
export function whyNotFor(authority: Certificate, purpose: string): string | undefined {
  if (allows(authority, purpose)) return undefined
  return `the extended key usage of ${describeCertificate(authority)} does not allow ${purpose === TIME_STAMPING ? 'timestamps' : 'code signing'}`
}
