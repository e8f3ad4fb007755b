/**
 * The platform's error code as a message suffix, such as ` (ECONNREFUSED)`, or empty. It
 * distinguishes DNS, TLS and connection failures. A proxy's failure is given in words.
 */
export function describeNetworkCode(thrown: unknown): string {
  // Platforms wrap the error that has the code, so follow `cause` a few levels.
  for (let at = thrown, depth = 0; at instanceof Error && depth < 4; at = at.cause, depth++) {
    if (at.name === 'ProxyError') return ` (${at.message})`
    const code = 'code' in at ? at.code : undefined
    if (typeof code === 'string' && /^[A-Z][A-Z0-9_]{2,60}$/.test(code)) return ` (${code})`
  }
  return ''
}
