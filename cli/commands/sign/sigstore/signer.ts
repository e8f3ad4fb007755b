import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import type { Signer } from '@sigstore/sign'
import { parseSecretJson } from '#cli/common/credential-helpers.ts'
import { toBytes } from '#cli/signing/formats.ts'
import { localSigner } from '#cli/signing/keys.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import { dig } from '#shared/signature/untrusted.ts'
import { type SigningKey, toSigningKey } from '../key.ts'
import { callService, parseAnswer, serviceError } from './call.ts'
import type { IdentitySource } from './identity.ts'

/** A Fulcio certificate is replaced this long before it ends, milliseconds: the log and the timestamp have to see it valid. */
const CERTIFICATE_SLACK_MS = 180_000

/** A key for one run, which is never stored. */
export function createEphemeralKey(): Promise<SigningKey> {
  return toSigningKey(localSigner(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey))
}

/**
 * The key as `@sigstore/sign` takes it. It gets no hint: the library would also write that as the
 * envelope's `keyid`, and cosign skips a signature whose `keyid` is not its own kind of
 * fingerprint.
 */
export function createPlainSigner(key: SigningKey): Signer {
  return {
    sign: async (data) => ({
      signature: Buffer.from(await key.sign(data)),
      key: { $case: 'publicKey', publicKey: key.pem },
    }),
  }
}

/**
 * Signs with a Fulcio certificate. The certificate is reused, because a browser token expires
 * before an index is signed, and each new token needs another login.
 */
export function createCertifiedSigner(
  key: SigningKey,
  fulcio: string,
  source: IdentitySource,
  signal: AbortSignal,
): Signer {
  const keyHolder = createPlainSigner(key)
  let held: { certificate: string; until: number } | undefined
  const certify = async () => {
    const certificate = await requestCertificate(key, fulcio, await source(), signal)
    const parsed = certificateIn(certificate)
    if (!parsed?.publicKey.equals(key.publicKey)) {
      throw serviceError('Fulcio', fulcio, 'answered without a certificate for our key')
    }
    return { certificate, until: Date.parse(parsed.validTo) - CERTIFICATE_SLACK_MS }
  }
  return {
    async sign(data) {
      if (held === undefined || held.until < Date.now()) held = await certify()
      const { signature } = await keyHolder.sign(data)
      return { signature, key: { $case: 'x509Certificate', certificate: held.certificate } }
    },
  }
}

/** `@sigstore/sign` would make this call with an HTTP client and proxy rules of its own. */
async function requestCertificate(
  key: SigningKey,
  fulcio: string,
  token: string,
  signal: AbortSignal,
): Promise<string> {
  const claims = parseSecretJson(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString())
  const subject = String(dig(claims, 'email') || dig(claims, 'sub'))
  const call = {
    service: 'Fulcio',
    url: `${fulcio}/api/v2/signingCert`,
    headers: { 'content-type': 'application/json', accept: 'application/json' },
    body: toBytes({
      credentials: { oidcIdentityToken: token },
      publicKeyRequest: {
        publicKey: { algorithm: 'ECDSA', content: key.pem },
        proofOfPossession: toBase64(await key.sign(utf8(subject))),
      },
    }),
    secret: token,
    signal,
  }
  const answer = parseAnswer(call, await callService(call))
  const issued =
    dig(answer, 'signedCertificateEmbeddedSct') ?? dig(answer, 'signedCertificateDetachedSct')
  const chain = dig(dig(issued, 'chain'), 'certificates')
  return Array.isArray(chain) ? String(chain[0]) : ''
}

function certificateIn(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem)
  } catch {
    return undefined
  }
}
