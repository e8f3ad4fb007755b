import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { FulcioSigner, type Signer } from '@sigstore/sign'
import { localSigner } from '#cli/signing/keys.ts'
import { type SigningKey, toSigningKey } from '../key.ts'
import { describeLibraryError, FETCH_OPTIONS, serviceError } from './call.ts'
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
): Signer {
  const keyHolder = createPlainSigner(key)
  let held: { certificate: string; until: number } | undefined
  const certify = async () => {
    const token = await source()
    const signer = new FulcioSigner({
      fulcioBaseURL: fulcio,
      identityProvider: { getToken: async () => token },
      keyHolder,
      ...FETCH_OPTIONS,
    })
    // The library hands out a certificate only along with a signature.
    const { key: issued } = await signer.sign(Buffer.alloc(0)).catch((thrown: unknown) => {
      throw serviceError('Fulcio', fulcio, describeLibraryError(thrown).replaceAll(token, '…'))
    })
    const certificate = issued.$case === 'x509Certificate' ? issued.certificate : ''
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

function certificateIn(pem: string): X509Certificate | undefined {
  try {
    return new X509Certificate(pem)
  } catch {
    return undefined
  }
}
