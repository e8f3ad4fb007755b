import { type KeyObject, verify } from 'node:crypto'
import { parseObject } from './types.ts'

/** Checks the JWT bearer grant of a service account, and returns the scopes that it asks for. */
export function checkAssertion(
  form: URLSearchParams,
  { email, keyId, publicKey }: { email: string; keyId: string; publicKey: KeyObject },
  now: number,
): string[] | undefined {
  const [head = '', claims = '', signature = ''] = (form.get('assertion') ?? '').split('.')
  const decode = (part: string) => parseObject(Buffer.from(part, 'base64url').toString())
  // Without a key ID, Google tries every key of the account.
  const { alg, kid = keyId } = decode(head)
  const { iss, aud, iat, exp, scope } = decode(claims)
  const signed = Buffer.from(`${head}.${claims}`)
  const isRight =
    form.get('grant_type') === 'urn:ietf:params:oauth:grant-type:jwt-bearer' &&
    alg === 'RS256' &&
    kid === keyId &&
    iss === email &&
    aud === 'https://oauth2.googleapis.com/token' &&
    Math.abs(Number(iat) * 1000 - now) < 60_000 &&
    Number(exp) > Number(iat) &&
    Number(exp) <= Number(iat) + 3600 &&
    verify('sha256', signed, publicKey, Buffer.from(signature, 'base64url'))
  return isRight && typeof scope === 'string' ? scope.split(' ') : undefined
}
