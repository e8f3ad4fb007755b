import { ecdsaSignatureToDer } from '../der.ts'
import type { HashAlgorithm } from '../types.ts'
import { HASHES, type VerifyingKey } from './key.ts'
import type { Signed } from './kms-service.ts'

const ALL_HASHES: readonly HashAlgorithm[] = ['sha256', 'sha384', 'sha512']

/** Why a signature does not verify although this key has made it. */
export interface Mismatch {
  reason: string
  /** False if the signature only has another hash than the one that was demanded. */
  isUnsupported: boolean
  /** What the owner of a `cosign.key` attestor can do, where signing again would change nothing. */
  advice?: string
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
  const untried = ALL_HASHES.filter((each) => each !== (demanded ?? 'sha256'))
  const hash = key.name === 'Ed25519' ? undefined : await findHash(key, signed, untried)
  if (hash !== undefined) {
    const reason = `${start} ${hash}, expected ${demanded ?? "the key's usual hash"}`
    const advice = `set the key's hashAlgorithm to ${hash}`
    return { reason, isUnsupported: demanded === undefined, advice }
  }
  const scheme = await findOtherScheme(key, signed)
  if (scheme === undefined) return undefined
  const advice = key.name === 'Ed25519' && 'use an ECDSA or RSA key'
  return { reason: `${start} ${scheme}`, isUnsupported: true, ...(advice && { advice }) }
}

async function findHash(
  key: VerifyingKey,
  { message, signature }: Signed,
  hashes = ALL_HASHES,
): Promise<HashAlgorithm | undefined> {
  for (const hash of hashes) if (await key.verify(message, signature, hash)) return hash
  return undefined
}

async function findOtherScheme(key: VerifyingKey, signed: Signed): Promise<string | undefined> {
  if (key.name === 'Ed25519') {
    const isPrehashed = await isEd25519ph(key, signed)
    return isPrehashed ? 'Ed25519ph, as cosign 2.6 and 3 do, expected plain Ed25519' : undefined
  }
  if (key.name.startsWith('RSA')) {
    return (await isPss(key, signed)) ? 'RSASSA-PSS, expected PKCS #1 v1.5' : undefined
  }
  const { length } = signed.signature
  const signature = length % 2 === 0 && ecdsaSignatureToDer(signed.signature, length / 2)
  const hash = signature ? await findHash(key, { ...signed, signature }) : undefined
  return hash && 'the encoding of IEEE P1363, expected ASN.1'
}

/** Tries the lengths of salt that signers use: that of the hash, the longest, and SHA-1's. */
async function isPss({ spki }: VerifyingKey, { message, signature }: Signed): Promise<boolean> {
  for (const { name, bytes } of Object.values(HASHES)) {
    const algorithm = { name: 'RSA-PSS', hash: name }
    const key = await crypto.subtle.importKey('spki', spki, algorithm, false, ['verify'])
    for (const saltLength of [bytes, signature.length - bytes - 2, 20]) {
      const verifying = crypto.subtle.verify({ ...algorithm, saltLength }, key, signature, message)
      // Platforms throw for a signature or salt of an impossible length.
      if (await verifying.catch(() => false)) return true
    }
  }
  return false
}

/** WebCrypto lacks this scheme, so the library is loaded, and only when an Ed25519 key has failed. */
async function isEd25519ph({ spki }: VerifyingKey, { message, signature }: Signed) {
  if (signature.length !== 64) return false
  const { verifyEd25519ph } = await import('./ed25519ph.ts')
  return verifyEd25519ph(signature, message, spki.subarray(-32))
}
