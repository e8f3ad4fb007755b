import type { Certificate } from './certificate.ts'
import type { KeyUsage } from './extensions.ts'
import { printName } from './name.ts'

/** Key usages forbidden in a certificate that signs artifacts or timestamps. */
const FORBIDDEN_USAGES: readonly KeyUsage[] = [
  'keyEncipherment',
  'dataEncipherment',
  'keyAgreement',
  'keyCertSign',
  'cRLSign',
  'encipherOnly',
  'decipherOnly',
]

/** Extended key usage for code signing (RFC 5280 section 4.2.1.12). */
export const CODE_SIGNING = '1.3.6.1.5.5.7.3.3'

/** Extended key usage for timestamps (RFC 3161 section 2.3). */
export const TIME_STAMPING = '1.3.6.1.5.5.7.3.8'

/**
 * Why a certificate may not sign timestamps, or undefined. Timestamping must be its only extended
 * key usage, and critical.
 */
export function whyNotTimestamper(certificate: Certificate): string | undefined {
  const error = whyNotLeaf(certificate)
  if (error !== undefined) return error
  const { critical, purposes = [] } = certificate.extendedKeyUsage ?? { critical: false }
  if (critical && purposes.length === 1 && purposes[0] === TIME_STAMPING) return undefined
  return `${printName(certificate.subject)} is not for timestamps only`
}

/**
 * Why a certificate may not be the leaf of a chain that signs artifacts or timestamps, or undefined
 * when it may.
 */
export function whyNotLeaf({
  basicConstraints,
  keyUsage,
  subject,
}: Certificate): string | undefined {
  const name = printName(subject)
  if (basicConstraints?.ca === true) return `${name} is a certificate authority`
  if (keyUsage === undefined) return `${name} has no key usage`
  if (!keyUsage.usages.has('digitalSignature')) return `${name} is not for signatures`
  const forbidden = FORBIDDEN_USAGES.find((usage) => keyUsage.usages.has(usage))
  if (forbidden !== undefined) return `${name} has key usage ${forbidden}`
  return undefined
}
