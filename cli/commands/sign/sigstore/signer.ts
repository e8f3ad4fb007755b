import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import type { Signer } from '@sigstore/sign'
import * as der from '#cli/crypto/der.ts'
import { toPem } from '#cli/crypto/pem.ts'
import { toBytes } from '#cli/signing/formats.ts'
import { localSigner } from '#cli/signing/keys.ts'
import { toBase64, utf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { type SigningKey, toSigningKey } from '../key.ts'
import { callService, parseAnswer, serviceError } from './call.ts'
import { hasUnverifiedEmail, type IdentitySource } from './identity.ts'

/** A Fulcio certificate is replaced this long before it ends, milliseconds: the log and the timestamp have to see it valid. */
const CERTIFICATE_SLACK_MS = 180_000

const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2'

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
  const call = {
    service: 'Fulcio',
    url: `${fulcio}/api/v2/signingCert`,
    headers: { 'content-type': 'application/json', accept: 'application/json' },
    // Unlike the body, this header does not follow a redirect to another host.
    authorization: `Bearer ${token}`,
    body: toBytes({ certificateSigningRequest: toBase64(utf8(await createSigningRequest(key))) }),
    signal,
  }
  const body = await callService(call).catch((error: AdmissionError) => {
    // Fulcio tells only its own log why it refuses a token.
    const isRefused = error.status === 400 || error.status === 401
    if (!isRefused || !hasUnverifiedEmail(token)) throw error
    const hint =
      'the email address of the token is not verified: verify it, or set skip-email-verification for its issuer in Fulcio'
    throw new AdmissionError(error.code, `${error.message}; ${hint}`)
  })
  const answer = parseAnswer(call, body)
  const issued =
    fieldAt(answer, 'signedCertificateEmbeddedSct') ??
    fieldAt(answer, 'signedCertificateDetachedSct')
  const chain = fieldAt(fieldAt(issued, 'chain'), 'certificates')
  return Array.isArray(chain) ? String(chain[0]) : ''
}

/**
 * A PKCS #10 request for an ephemeral key. Fulcio's other proof of possession is a signature over
 * the token's email or its subject, and only Fulcio's config knows which of the two.
 */
async function createSigningRequest(key: SigningKey): Promise<string> {
  const [version, subject, attributes] = [
    der.integer(Uint8Array.of(0)),
    der.sequence(),
    der.context(0),
  ]
  const info = der.sequence(version, subject, key.spki, attributes)
  const algorithm = der.sequence(der.oid(ECDSA_WITH_SHA256))
  return toPem('CERTIFICATE REQUEST', der.sequence(info, algorithm, der.bits(await key.sign(info))))
}

function certificateIn(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem)
  } catch {
    return undefined
  }
}
