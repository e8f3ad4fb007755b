import type { ClientCertificate } from './ports.ts'

/** The fields we use of `request.cf.tlsClientAuth`. */
export interface TlsClientAuth {
  certPresented?: string
  certVerified?: string
  certRevoked?: string
  certFingerprintSHA256?: string
  certSubjectDNRFC2253?: string
}

/**
 * The client certificate that Cloudflare has verified, if any. Cloudflare reports `SUCCESS` even
 * for a revoked certificate, so `certRevoked` must be checked too.
 */
export function getVerifiedCertificate(
  auth: TlsClientAuth | undefined,
): ClientCertificate | undefined {
  if (auth?.certPresented !== '1' || auth.certVerified !== 'SUCCESS' || auth.certRevoked !== '0') {
    return undefined
  }
  const { certFingerprintSHA256: fingerprint = '', certSubjectDNRFC2253: subject = '' } = auth
  return { fingerprint: fingerprint.replaceAll(':', '').toLowerCase(), subject }
}
