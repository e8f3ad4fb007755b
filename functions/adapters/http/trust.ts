import tls, { type SecureContext } from 'node:tls'

/** Trusts the PEM certificates besides Node's usual CAs, which the `ca` option alone would replace. */
export function createExtendedTrust(extraCa: string): SecureContext {
  return tls.createSecureContext({ ca: [...tls.getCACertificates(), extraCa] })
}
