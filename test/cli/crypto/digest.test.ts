import { sign, verify } from 'node:crypto'
import { p256 } from '@noble/curves/nist.js'
import { describe, expect, test } from 'vitest'
import { verifyDigest } from '#cli/crypto/digest.ts'
import { digestOf, MESSAGE, pairOf, testCurves } from './digest-setup.ts'

describe('ECDSA over a digest', () => {
  testCurves([['P-256', 'sha256']])

  const { privateKey, publicKey } = pairOf('P-256')
  const good = sign('sha256', MESSAGE, privateKey)
  const { r, s } = p256.Signature.fromBytes(good, 'der')
  const mirrored = new p256.Signature(r, p256.Point.Fn.ORDER - s).toBytes('der')

  test.each([
    ['the signature', good, true],
    ['the same with the other s, of which one is high', mirrored, true],
    ['that of another key', sign('sha256', MESSAGE, pairOf('P-256').privateKey), false],
    ['that of another message', sign('sha256', Buffer.from('other'), privateKey), false],
    ['r and s of zero', Buffer.from('3006020100020100', 'hex'), false],
    ['a byte after the end', Buffer.concat([good, Buffer.of(0)]), false],
    ['a length in the long form', Buffer.concat([Buffer.of(0x30, 0x81), good.subarray(1)]), false],
    ['a cut signature', good.subarray(0, -1), false],
    ['no bytes', Buffer.alloc(0), false],
  ])('gives the verdict of OpenSSL on %s', (_, signature, isValid) => {
    expect(verify('sha256', MESSAGE, publicKey, signature)).toBe(isValid)
    expect(verifyDigest(publicKey, 'ECDSA', digestOf('sha256'), signature)).toBe(isValid)
  })

  test('does not verify on a curve that it does not know', () => {
    const pair = pairOf('secp224r1')
    const signature = sign('sha256', MESSAGE, pair.privateKey)
    expect(verifyDigest(pair.publicKey, 'ECDSA', digestOf('sha256'), signature)).toBe(false)
  })
})
