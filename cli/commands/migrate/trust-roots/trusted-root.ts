import { createHash, createPublicKey, X509Certificate } from 'node:crypto'
import { pemBlocks } from '#shared/tools/migrate/signers.ts'

/** policy-controller trusts a bare key or chain at all times. */
const validFor = { start: '1970-01-01T00:00:00Z' }

/** A certificate or timestamp authority of a trusted root. Throws unless `pem` holds certificates. */
export function toAuthority(uri: string | undefined, pem: string): object {
  const certificates = pemBlocks(pem).map((block) => ({
    rawBytes: new X509Certificate(block).raw.toString('base64'),
  }))
  return { uri, certChain: { certificates }, validFor }
}

/** A transparency or certificate log of a trusted root. Throws unless `pem` holds a key. */
export function toLog(baseUrl: string | undefined, pem: string): object {
  const spki = createPublicKey(pem).export({ type: 'spki', format: 'der' })
  return {
    baseUrl,
    hashAlgorithm: 'SHA2_256',
    publicKey: { rawBytes: spki.toString('base64'), validFor },
    logId: { keyId: createHash('sha256').update(spki).digest('base64') },
  }
}
