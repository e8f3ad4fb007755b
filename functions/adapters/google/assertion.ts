import { fromBase64, toBase64Url, utf8 } from '#shared/bytes.ts'
import { invalid, type ServiceAccountKey } from './credentials.ts'

/**
 * Lifetime of a Google service account's JWT assertion, milliseconds: Google allows an hour, and
 * seconds would do.
 */
const GOOGLE_ASSERTION_TTL_MS = 300_000

/**
 * Signs a service account's request for a token (RFC 7523 with RS256). Throws `CONFIG_INVALID` if
 * the key is not an RSA key.
 *
 * @param now epoch milliseconds
 */
export async function signAssertion(
  account: ServiceAccountKey,
  request: { aud: string; scope: string },
  now: number,
): Promise<string> {
  const iat = Math.floor(now / 1000)
  const claims = { iss: account.email, ...request, iat, exp: iat + GOOGLE_ASSERTION_TTL_MS / 1000 }
  const input = [{ alg: 'RS256', typ: 'JWT', kid: account.keyId }, claims]
    .map((part) => toBase64Url(utf8(JSON.stringify(part))))
    .join('.')
  const key = await importKey(account)
  const signature = await crypto.subtle.sign('RSASSA-PKCS1-v1_5', key, utf8(input))
  return `${input}.${toBase64Url(new Uint8Array(signature))}`
}

async function importKey({ privateKey, source }: ServiceAccountKey): Promise<CryptoKey> {
  const [, body = ''] =
    /^\s*-----BEGIN PRIVATE KEY-----([A-Za-z0-9+/=\s]+)-----END PRIVATE KEY-----\s*$/.exec(
      privateKey,
    ) ?? []
  const der = fromBase64(body.replace(/\s/g, ''))
  const algorithm = { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }
  try {
    if (der === undefined || der.length === 0) throw new TypeError('no PEM')
    return await crypto.subtle.importKey('pkcs8', der, algorithm, false, ['sign'])
  } catch {
    // Drop the cause, which could reveal parts of the private key.
    throw invalid(source, 'has no RSA key in PKCS#8 (PEM) as private_key')
  }
}
