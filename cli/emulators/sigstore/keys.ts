import { createHash, generateKeyPairSync, type KeyObject, sign } from 'node:crypto'

export interface Pair {
  publicKey: KeyObject
  privateKey: KeyObject
}

export const newPair = (namedCurve = 'P-256'): Pair => generateKeyPairSync('ec', { namedCurve })

export const generatePair = (kind: 'P-256' | 'P-384' | 'P-521' | 'Ed25519' | 'RSA'): Pair =>
  kind === 'Ed25519'
    ? generateKeyPairSync('ed25519')
    : kind === 'RSA'
      ? generateKeyPairSync('rsa', { modulusLength: 2048 })
      : newPair(kind)

export const computeDigest = (bytes: Uint8Array, hash = 'sha256') =>
  new Uint8Array(createHash(hash).update(bytes).digest())

export const exportSpki = ({ publicKey }: Pick<Pair, 'publicKey'>) =>
  new Uint8Array(publicKey.export({ type: 'spki', format: 'der' }))

const CURVE_DETAILS: Readonly<Record<string, string>> = {
  prime256v1: 'PKIX_ECDSA_P256_SHA_256',
  secp384r1: 'PKIX_ECDSA_P384_SHA_384',
  secp521r1: 'PKIX_ECDSA_P521_SHA_512',
}

/** The key's `keyDetails`, as trusted roots and entries of Rekor v2 name its algorithm. */
export function describeKey({ publicKey }: Pick<Pair, 'publicKey'>): string {
  const { namedCurve = '', modulusLength } = publicKey.asymmetricKeyDetails ?? {}
  if (publicKey.asymmetricKeyType === 'ed25519') return 'PKIX_ED25519'
  if (modulusLength !== undefined) return `PKIX_RSA_PKCS1V15_${modulusLength}_SHA256`
  return CURVE_DETAILS[namedCurve] ?? 'PUBLIC_KEY_DETAILS_UNSPECIFIED'
}

/** The signature of the bytes: ECDSA in DER, RSA PKCS#1 v1.5, or Ed25519, which hashes for itself. */
export const signWith = (bytes: Uint8Array, { privateKey }: Pair, hash = 'sha256') =>
  new Uint8Array(sign(privateKey.asymmetricKeyType === 'ed25519' ? null : hash, bytes, privateKey))

/** A big-endian unsigned integer of that many bytes. */
export function uint(value: number, bytes: number): Uint8Array {
  const out = new Uint8Array(bytes)
  let rest = value
  for (let i = bytes - 1; i >= 0; i--) {
    out[i] = rest % 256
    rest = Math.floor(rest / 256)
  }
  return out
}
