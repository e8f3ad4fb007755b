import type { ClientCertificate } from './ports.ts'

/** Parses an already verified client certificate from PEM or DER. Undefined if it is malformed. */
export function readCertificate(certificate: string | Uint8Array): ClientCertificate | undefined {
  // An `import` of node:crypto reads all its exports, which loads WebCrypto at every cold start.
  const { X509Certificate } = process.getBuiltinModule('node:crypto')
  try {
    const { fingerprint256, subject } = new X509Certificate(certificate)
    return {
      fingerprint: fingerprint256.replaceAll(':', '').toLowerCase(),
      subject: rfc2253(subject),
    }
  } catch {
    // Treated as no certificate, so clusters that require one refuse the caller.
    return undefined
  }
}

/** Node prints one RDN per line, most general first, each already escaped as in RFC 2253. */
function rfc2253(subject: string): string {
  return subject
    .split('\n')
    .map((part) => part.replaceAll(' + ', '+'))
    .reverse()
    .join(',')
}
