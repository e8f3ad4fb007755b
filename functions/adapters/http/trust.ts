import { readFileSync } from 'node:fs'
import tls, { type SecureContext } from 'node:tls'

/** Trusts the PEM certificates besides Node's usual CAs, which the `ca` option alone would replace. */
export function createExtendedTrust(extraCa: string): SecureContext {
  return tls.createSecureContext({ ca: [...listUsualCas(), extraCa] })
}

function listUsualCas(): readonly string[] {
  // Node has this from 22.15 on, and then also knows of `--use-system-ca`.
  const { getCACertificates } = tls as { getCACertificates?: () => string[] }
  if (getCACertificates !== undefined) return getCACertificates()
  const file = process.env.NODE_EXTRA_CA_CERTS
  try {
    return [...tls.rootCertificates, ...(file ? [readFileSync(file, 'utf8')] : [])]
  } catch {
    // Node has warned of this file at its start, and ignores it too.
    return tls.rootCertificates
  }
}
