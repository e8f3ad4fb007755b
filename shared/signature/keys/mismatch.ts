import type { Bytes } from '../../bytes.ts'
import type { HashAlgorithm } from '../types.ts'
import { importVerifyingKey, type VerifyingKey } from './key.ts'

const HASHES: readonly HashAlgorithm[] = ['sha256', 'sha384', 'sha512']

/**
 * Why a signature that did not verify is, or may be, by this key all the same; undefined if it is
 * not. `expected` is the one hash that was tried, if there was only one. Only for the message:
 * nothing that is found here counts.
 */
export async function whyNotVerified(
  key: VerifyingKey,
  { message, signature }: { message: Bytes; signature: Bytes },
  expected: HashAlgorithm | undefined,
): Promise<string | undefined> {
  if (key.name === 'Ed25519') {
    // WebCrypto cannot tell an Ed25519ph signature from one by another key.
    if (signature.length !== 64) return undefined
    return 'signature is not a plain Ed25519 signature by this key; cosign 2.6 and 3 sign with Ed25519ph, which is not supported: use an ECDSA or RSA key'
  }
  const mine = `signature matches this ${key.name} key, but was made with`
  for (const hash of HASHES) {
    if (hash === (expected ?? 'sha256') || !(await key.verify(message, signature, hash))) continue
    return expected === undefined
      ? `${mine} ${hash}: set hashAlgorithm to that`
      : `${mine} ${hash}, expected ${expected}`
  }
  if (!key.name.startsWith('RSA')) return undefined
  const pss = await importVerifyingKey(key.spki, 'RSASSA_PSS')
  for (const hash of HASHES) {
    if (await pss.verify(message, signature, hash))
      return `${mine} RSASSA-PSS, expected PKCS #1 v1.5`
  }
  return undefined
}
