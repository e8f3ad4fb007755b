import type { KeyObject } from 'node:crypto'
import type { ECDSA } from '@noble/curves/abstract/weierstrass.js'
import { p256, p384, p521 } from '@noble/curves/nist.js'
import { secp256k1 } from '@noble/curves/secp256k1.js'

/** The curves by their names in a JWK. */
const CURVES: Readonly<Record<string, ECDSA>> = {
  'P-256': p256,
  'P-384': p384,
  'P-521': p521,
  secp256k1,
}

/** The library demands a low `s` by default, as Bitcoin does. KMS, OpenSSL and Go write either. */
const OVER_DIGEST = { prehash: false, lowS: false, format: 'der' } as const

/** Signs a digest, with a random nonce as KMS does. The signature is DER. */
export function ecdsaSign(key: KeyObject, digest: Uint8Array): Buffer {
  const { crv, d = '' } = key.export({ format: 'jwk' })
  const options = { ...OVER_DIGEST, extraEntropy: true }
  return Buffer.from(curveOf(crv).sign(digest, Buffer.from(d, 'base64url'), options))
}

/** Verifies a DER signature over a digest. */
export function ecdsaVerify(key: KeyObject, digest: Uint8Array, signature: Uint8Array): boolean {
  const { crv, x = '', y = '' } = key.export({ format: 'jwk' })
  const coordinates = [x, y].map((each) => Buffer.from(each, 'base64url'))
  const uncompressedPoint = Buffer.concat([Buffer.of(4), ...coordinates])
  return curveOf(crv).verify(signature, digest, uncompressedPoint, OVER_DIGEST)
}

function curveOf(crv: string | undefined): ECDSA {
  const curve = CURVES[crv ?? '']
  if (curve === undefined) throw new TypeError(`the curve ${crv} is not supported`)
  return curve
}
