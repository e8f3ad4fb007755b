import { SignJWT } from 'jose/jwt/sign'
import { importPKCS8 } from 'jose/key/import'
import { invalid, type ServiceAccountKey } from './credentials.ts'

/**
 * Lifetime of a Google service account's JWT assertion, milliseconds: Google allows an hour, and
 * seconds would do.
 */
const GOOGLE_ASSERTION_TTL_MS = 300_000

/**
 * Signs a service account's request for a token (RFC 7523 with RS256). Throws `CONFIG_INVALID` if
 * the key is not an RSA key of at least 2048 bits.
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
  try {
    return await new SignJWT(claims)
      .setProtectedHeader({ alg: 'RS256', typ: 'JWT', kid: account.keyId })
      .sign(await importPKCS8(account.privateKey.trim(), 'RS256'))
  } catch {
    // Drop the cause, which could reveal parts of the private key.
    throw invalid(
      account.source,
      'has no RSA key of at least 2048 bits in PKCS#8 (PEM) as private_key',
    )
  }
}
