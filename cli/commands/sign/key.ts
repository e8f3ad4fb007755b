import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { openSigningKeys } from '#cli/common/logins/cloud-keys.ts'
import { openCloudSigner } from '#cli/signing/cloud.ts'
import { type KeySigner, kmsSigner, localSigner } from '#cli/signing/keys.ts'
import { AdmissionError } from '#shared/errors.ts'
import { importVerifyingKey, type VerifyingKey } from '#shared/signature/keys/key.ts'
import {
  parseKmsReference,
  resolveKeyReference,
  resolveKmsKey,
} from '#shared/signature/keys/kms-reference.ts'
import type { HashAlgorithm } from '#shared/signature/types.ts'
import { openPrivateKey } from './key-file.ts'
import type { KeyOptions } from './options.ts'
import { readSecret } from './secrets.ts'
import type { RekorService } from './sigstore/signing-config.ts'

/** A key that signs, of a kind that policies can verify. */
export interface SigningKey extends KeySigner {
  /** `ECDSA P-256`, `RSA 3072`, `Ed25519`. */
  name: string
  spki: Uint8Array<ArrayBuffer>
  pem: string
  /** The public key, with the padding that this key signs with. */
  verifying: VerifyingKey
}

const CURVE_HASHES: Readonly<Record<string, HashAlgorithm>> = {
  secp384r1: 'sha384',
  secp521r1: 'sha512',
}

/**
 * Opens the key that `--key` names. A key file hashes with SHA-256, which Rekor v1 and `cosign
 * verify` up to 3.0 expect for every curve. Rekor v2 and KMS use the hash of the curve. Throws
 * `KEY_INVALID`, `CommandError`, or the errors of KMS calls.
 */
export async function openKey(
  io: Io,
  key: string,
  options: KeyOptions,
  logs: readonly RekorService[],
): Promise<SigningKey> {
  const isInService = /^[a-z0-9]+:\/\//i.test(key) && !key.startsWith('env://')
  if (isInService) return toSigningKey(await keyInKms(io, key, options))
  const privateKey = await openPrivateKey(await keyText(io, key), key, () =>
    readPassword(io, key, options),
  )
  const hashOfCurve = CURVE_HASHES[privateKey.asymmetricKeyDetails?.namedCurve ?? '']
  const isForRekor2 = logs.some(({ version }) => version === 2)
  return toSigningKey(localSigner(privateKey, isForRekor2 ? hashOfCurve : 'sha256'))
}

/** For the larger curves, cosign 3.0 expects SHA-256 and 3.1 the curve's hash, so no signature suits both. */
export function warnOfCurve({ publicKey, name, hash }: SigningKey): string | undefined {
  if (!CURVE_HASHES[publicKey.asymmetricKeyDetails?.namedCurve ?? '']) return undefined
  const versions = hash === 'sha256' ? '3.1 verifies' : '3.0 and earlier verify'
  return `cosign ${versions} this signature only with --signature-digest-algorithm ${hash}, because the key is ${name}. A P-256 key works with every version`
}

/** Wraps a signer to verify each of its signatures, because a KMS alias may move between calls. */
export async function toSigningKey(signer: KeySigner): Promise<SigningKey> {
  const spki = new Uint8Array(signer.publicKey.export({ type: 'spki', format: 'der' }))
  const verifying = await importVerifyingKey(spki, signer.isPss ? 'RSASSA_PSS' : undefined)
  return {
    ...signer,
    name: verifying.name,
    spki,
    verifying,
    pem: signer.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    async sign(message) {
      const signature = new Uint8Array(await signer.sign(message))
      if (await verifying.verify(new Uint8Array(message), signature, signer.hash)) return signature
      throw new AdmissionError('KEY_INVALID', 'the signature does not verify under its public key')
    },
  }
}

async function keyText(io: Io, key: string): Promise<string> {
  if (!key.startsWith('env://')) return readSecret(io, '--key', key)
  const text = io.env[key.slice('env://'.length)]
  if (typeof text === 'string' && text !== '') return text
  throw badInput('--key env://NAME: the environment variable is not set')
}

async function readPassword(io: Io, key: string, { passwordFile }: KeyOptions): Promise<string> {
  if (passwordFile !== undefined) return readSecret(io, '--password-file', passwordFile)
  const password = io.env.COSIGN_PASSWORD ?? (await io.ask?.(`Password of ${key}: `, 'secret'))
  if (password !== undefined) return password
  throw badInput(
    `${key} is encrypted: set COSIGN_PASSWORD (it may be empty), or use --password-file`,
  )
}

async function keyInKms(io: Io, text: string, options: KeyOptions): Promise<KeySigner> {
  if (!/^(?:aws|azure|gcp)kms:/.test(text)) {
    throw badInput(
      `${text.split(':')[0]}:// keys are not supported for signing: use awskms://, azurekms://, gcpkms:// or a key file`,
    )
  }
  if (!text.startsWith('awskms:')) {
    const key = resolveKeyReference(text, {})
    if ('service' in key) return openCloudSigner(key, openSigningKeys(io.env), io.signal)
  }
  const reference = parseKmsReference(text)
  const named = 'keyId' in reference ? reference : undefined
  const region =
    named?.region ??
    options.region ??
    (io.env.AWS_REGION || io.env.AWS_DEFAULT_REGION || (await profileRegion()))
  // The user typed this reference, so its endpoint is trusted, unlike one in a policy.
  const own = named?.endpoint === undefined ? [] : [`https://${named.endpoint}`]
  const key = resolveKmsKey(text, { region, endpoints: [...(options.kmsEndpoint ?? []), ...own] })
  return kmsSigner({ ...key, env: io.env, signal: io.signal })
}

async function profileRegion(): Promise<string> {
  const { KMSClient } = await import('@aws-sdk/client-kms')
  return new KMSClient({}).config.region().catch(() => {
    throw badInput('the key has no region: give its ARN or --region, or set AWS_REGION')
  })
}
