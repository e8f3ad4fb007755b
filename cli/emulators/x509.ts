import * as der from '#cli/crypto/der.ts'

export const ECDSA_SHA256 = der.sequence(der.oid('1.2.840.10045.4.3.2'))

export const extension = (oid: string, value: Uint8Array, critical = false) =>
  der.sequence(der.oid(oid), ...(critical ? [der.boolean(true)] : []), der.octets(value))

export function commonName(text: string): Uint8Array {
  return der.sequence(der.set(der.sequence(der.oid('2.5.4.3'), der.utf8String(text))))
}
