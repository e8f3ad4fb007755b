import { type Bytes, concat, fromBase64Url, toBase64Url } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { getOwn, type JsonObject } from '#shared/json.ts'
import type { CloudAlgorithm, CloudPublicKey } from '#shared/ports.ts'

type Hash = CloudAlgorithm['hash']

/** Azure pairs each curve with one hash. */
const CURVES: ReadonlyMap<unknown, Hash> = new Map([
  ['P-256', 'sha256'],
  ['P-384', 'sha384'],
  ['P-521', 'sha512'],
])

/** The width of a coordinate, and of r and s, by the curve's hash. */
export const SCALAR_BYTES: Readonly<Record<Hash, number>> = { sha256: 32, sha384: 48, sha512: 66 }

/** cosign picks the hash of an RSA key by its size in bits. */
const RSA_SIZES: ReadonlyMap<number, Hash> = new Map([
  [2048, 'sha256'],
  [3072, 'sha384'],
  [4096, 'sha512'],
])

/** Converts Key Vault's JSON Web Key. Throws `KEY_INVALID`, with `name` in its message. */
export async function importAzureKey(
  jwk: JsonObject,
  name: string,
): Promise<Pick<CloudPublicKey, 'spki' | 'algorithms'>> {
  const unfit = (reason: string) => new AdmissionError('KEY_INVALID', `${name}: ${reason}`)
  const uses = getOwn(jwk, 'key_ops')
  if (Array.isArray(uses) && !uses.includes('sign') && !uses.includes('verify')) {
    throw unfit('it is not a signing key: its operations include neither sign nor verify')
  }
  const found = describeKey(jwk)
  if (found === undefined) {
    throw unfit('expected an EC key on P-256, P-384 or P-521, or RSA of 2048, 3072 or 4096 bits')
  }
  try {
    const key = await crypto.subtle.importKey('jwk', found.jwk, found.importAs, true, ['verify'])
    const spki = new Uint8Array(await crypto.subtle.exportKey('spki', key))
    return { spki, algorithms: [found.algorithm] }
  } catch {
    throw unfit('its public key is malformed')
  }
}

function describeKey(jwk: JsonObject) {
  const number = (name: string) => {
    const text = getOwn(jwk, name)
    return trimZeros((typeof text === 'string' && fromBase64Url(text)) || new Uint8Array())
  }
  // A key in a hardware module has the type `EC-HSM` or `RSA-HSM`.
  const kty = getOwn(jwk, 'kty')
  if (kty === 'EC' || kty === 'EC-HSM') {
    const crv = getOwn(jwk, 'crv')
    const hash = CURVES.get(crv)
    if (hash === undefined || typeof crv !== 'string') return undefined
    const coordinate = (name: string) => toBase64Url(padTo(SCALAR_BYTES[hash], number(name)))
    return {
      jwk: { kty: 'EC', crv, x: coordinate('x'), y: coordinate('y') },
      importAs: { name: 'ECDSA', namedCurve: crv },
      algorithm: { scheme: 'ECDSA', hash } satisfies CloudAlgorithm,
    }
  }
  const hash = RSA_SIZES.get(number('n').length * 8)
  if ((kty !== 'RSA' && kty !== 'RSA-HSM') || hash === undefined) return undefined
  return {
    jwk: { kty: 'RSA', n: toBase64Url(number('n')), e: toBase64Url(number('e')) },
    importAs: { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' },
    algorithm: { scheme: 'RSASSA_PKCS1_V1_5', hash } satisfies CloudAlgorithm,
  }
}

/** Such as `ES384`. */
export function nameAlgorithm({ scheme, hash }: CloudAlgorithm): string {
  return { ECDSA: 'ES', RSASSA_PKCS1_V1_5: 'RS', RSASSA_PSS: 'PS' }[scheme] + hash.slice(3)
}

function trimZeros(bytes: Bytes): Bytes {
  const first = bytes.findIndex((byte) => byte !== 0)
  return bytes.slice(first < 0 ? bytes.length : first)
}

function padTo(width: number, bytes: Bytes): Bytes {
  return concat(new Uint8Array(Math.max(0, width - bytes.length)), bytes)
}
