import type { HashPort } from '#shared/ports.ts'

/**
 * Synchronous hashes, which avoid WebCrypto's thread pool. `node:crypto` is loaded on first use:
 * Lambda's runtime has loaded it already, and other runtimes do not pay for it at start-up.
 */
export const nodeHash: HashPort = {
  isNative: true,
  sha256: (message) => new Uint8Array(nodeCrypto().hash('sha256', message, 'buffer')),
  hmacSha256: (key, message) =>
    new Uint8Array(nodeCrypto().createHmac('sha256', key).update(message).digest()),
}

let loaded: typeof import('node:crypto') | undefined

function nodeCrypto() {
  loaded ??= process.getBuiltinModule('node:crypto')
  return loaded
}
