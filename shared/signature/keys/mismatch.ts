import type { Bytes } from '../../bytes.ts'
import { ecdsaSignatureToDer } from '../der.ts'
import type { HashAlgorithm } from '../types.ts'
import { importVerifyingKey, type VerifyingKey } from './key.ts'

const HASHES: readonly HashAlgorithm[] = ['sha256', 'sha384', 'sha512']

interface Signed {
  message: Bytes
  signature: Bytes
}

/** How a key has made a signature that does not verify. */
export interface Mismatch {
  reason: string
  /** False if the signature only has another hash than the one that was demanded. */
  isUnsupported: boolean
}

/**
 * Finds out whether a signature that did not verify is by this key all the same, and returns
 * undefined if it is not. `demanded` is the one hash that was tried, if there was only one. Nothing
 * that is found here makes the signature valid.
 */
export async function findMismatch(
  key: VerifyingKey,
  signed: Signed,
  demanded: HashAlgorithm | undefined,
): Promise<Mismatch | undefined> {
  const start = `signature matches this ${key.name} key, but was made with`
  const hash = key.name === 'Ed25519' ? undefined : await findHash(key, signed)
  if (hash !== undefined) {
    return demanded === undefined
      ? { reason: `${start} ${hash}, which needs hashAlgorithm: ${hash}`, isUnsupported: true }
      : { reason: `${start} ${hash}, expected ${demanded}`, isUnsupported: false }
  }
  const scheme = await findOtherScheme(key, signed)
  return scheme === undefined ? undefined : { reason: `${start} ${scheme}`, isUnsupported: true }
}

async function findHash(
  key: VerifyingKey,
  { message, signature }: Signed,
): Promise<HashAlgorithm | undefined> {
  for (const hash of HASHES) if (await key.verify(message, signature, hash)) return hash
  return undefined
}

async function findOtherScheme(key: VerifyingKey, signed: Signed): Promise<string | undefined> {
  if (key.name === 'Ed25519') {
    const isPrehashed = await isEd25519ph(key, signed)
    return isPrehashed ? 'Ed25519ph, as cosign 2.6 and 3 do, expected plain Ed25519' : undefined
  }
  if (key.name.startsWith('RSA')) {
    const hash = await findHash(await importVerifyingKey(key.spki, 'RSASSA_PSS'), signed)
    return hash && 'RSASSA-PSS, expected PKCS #1 v1.5'
  }
  const { length } = signed.signature
  const signature = length % 2 === 0 && ecdsaSignatureToDer(signed.signature, length / 2)
  const hash = signature ? await findHash(key, { ...signed, signature }) : undefined
  return hash && 'the encoding of IEEE P1363, expected ASN.1'
}

/** WebCrypto lacks this scheme, so the library is loaded, and only when an Ed25519 key has failed. */
async function isEd25519ph({ spki }: VerifyingKey, { message, signature }: Signed) {
  if (signature.length !== 64) return false
  const { verifyEd25519ph } = await import('./ed25519ph.ts')
  return verifyEd25519ph(signature, message, spki.subarray(-32))
}
