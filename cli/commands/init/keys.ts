import { toPem } from '#cli/crypto/pem.ts'
import { PRIVATE_KEY_FILE, PUBLIC_KEY_FILE } from './files.ts'
import { type NewFile, SECRET_MODE } from './write.ts'

interface KeyPair {
  publicKey: string
  privateKey: string
}

/** ECDSA P-256, as image signing tools use it: SPKI and PKCS #8, PEM. */
export async function newKeyPair(): Promise<KeyPair> {
  const algorithm = { name: 'ECDSA', namedCurve: 'P-256' }
  const pair = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify'])
  const spki = new Uint8Array(await crypto.subtle.exportKey('spki', pair.publicKey))
  const pkcs8 = new Uint8Array(await crypto.subtle.exportKey('pkcs8', pair.privateKey))
  return {
    publicKey: toPem('PUBLIC KEY', spki),
    privateKey: toPem('PRIVATE KEY', pkcs8),
  }
}

/** The two files of a pair. */
export function keyFiles({ publicKey, privateKey }: KeyPair): NewFile[] {
  return [
    { name: PRIVATE_KEY_FILE, text: privateKey, mode: SECRET_MODE },
    { name: PUBLIC_KEY_FILE, text: publicKey },
  ]
}
