import * as der from '#cli/crypto/der.ts'
import { utf8 } from '#shared/bytes.ts'
import { ECDSA_SHA256 } from '../x509.ts'
import { nameOf, SHA256 } from './certificate.ts'
import { digestOf, type Pair, signWith } from './keys.ts'

/** A timestamp authority's key, with the issuer and serial number of its certificate. */
export interface StampSigner {
  key: Pair
  issuer: string
  serial: number
}

/** The bytes to timestamp, or their digest, which is all that a request holds. */
export type Stamped = Uint8Array | { sha256: Uint8Array }

/** An RFC 3161 timestamp response over the bytes; `at` is epoch seconds. */
export function timestampResponse(bytes: Stamped, at: number, signer: StampSigner): Uint8Array {
  const infoType = der.oid('1.2.840.113549.1.9.16.1.4')
  const digits = `${new Date(at * 1000).toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`
  const info = der.sequence(
    der.integer(Uint8Array.of(1)),
    der.oid('1.2.3.4'),
    der.sequence(SHA256, der.octets('sha256' in bytes ? bytes.sha256 : digestOf(bytes))),
    der.integer(Uint8Array.of(5)),
    der.element(0x18, utf8(digits)),
  )
  const signedData = der.sequence(
    der.integer(Uint8Array.of(3)),
    der.set(SHA256),
    der.sequence(infoType, der.context(0, der.octets(info))),
    der.set(signerInfo(infoType, info, signer)),
  )
  return der.sequence(
    der.sequence(der.integer(Uint8Array.of(0))),
    der.sequence(der.oid('1.2.840.113549.1.7.2'), der.context(0, signedData)),
  )
}

function signerInfo(infoType: Uint8Array, info: Uint8Array, signer: StampSigner): Uint8Array {
  const attributes = [
    der.sequence(der.oid('1.2.840.113549.1.9.3'), der.set(infoType)),
    der.sequence(der.oid('1.2.840.113549.1.9.4'), der.set(der.octets(digestOf(info)))),
  ]
  return der.sequence(
    der.integer(Uint8Array.of(1)),
    der.sequence(nameOf(signer.issuer), der.integer(Uint8Array.of(signer.serial))),
    SHA256,
    der.context(0, ...attributes),
    ECDSA_SHA256,
    der.octets(signWith(der.set(...attributes), signer.key)),
  )
}
