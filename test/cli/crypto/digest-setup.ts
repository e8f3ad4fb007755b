import { createHash, generateKeyPairSync, sign, verify } from 'node:crypto'
import { expect, test } from 'vitest'
import { signDigest, verifyDigest } from '#cli/crypto/digest.ts'

export const MESSAGE = Buffer.from('a release')
export const digestOf = (hash: string, message = MESSAGE) =>
  createHash(hash).update(message).digest()
export const pairOf = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve })

export function testCurves(rows: [curve: string, hash: string][]): void {
  test.each(rows)('agrees with OpenSSL on %s with %s', (curve, hash) => {
    const { privateKey, publicKey } = pairOf(curve)
    const digest = digestOf(hash)
    expect(verifyDigest(publicKey, 'ECDSA', digest, sign(hash, MESSAGE, privateKey))).toBe(true)
    expect(verify(hash, MESSAGE, publicKey, signDigest(privateKey, 'ECDSA', digest))).toBe(true)
  })
}
