import { createHash, createPrivateKey, type KeyObject } from 'node:crypto'
import type { SigningAlgorithmSpec } from '@aws-sdk/client-kms'
import type { Config, PolicyBundleConfig } from '#functions/deployment/config.ts'
import { readText } from '#functions/disk/read.ts'
import { localSigner } from '#functions/local/publish/signer.ts'
import { describeKmsError } from '#functions/platform/kms/aws-error.ts'
import { callKms } from '#functions/platform/kms/call.ts'
import { awsCredentials } from '#functions/platform/ports.ts'
import { AdmissionError } from '#shared/errors.ts'
import { KMS_CALL_TIMEOUT_MS, MAX_KMS_MESSAGE_BYTES } from '#shared/limits/kms.ts'
import type { KmsKey } from '#shared/ports.ts'
import { resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'
import type { BundleSigner } from './write.ts'

/** Deadline of each KMS operation including retries, milliseconds; a user is waiting. */
const SIGNING_MS = 30_000

/**
 * The signer for `policyBundle.key`: the KMS key (needs `kms:GetPublicKey` and `kms:Sign`), or the
 * private key in `keyFile` if the config names a public key file. Throws `CONFIG_INVALID` if
 * `keyFile` is given for a KMS key or missing otherwise.
 */
export async function signerOf(
  { key }: PolicyBundleConfig,
  config: Config,
  { keyFile, env }: { keyFile: string | undefined; env: Readonly<Record<string, unknown>> },
): Promise<BundleSigner> {
  if ('kms' in key) {
    if (keyFile === undefined) return kmsSigner(key.kms, resolveKmsKey(key.kms, config.kms), env)
    throw invalid(`policyBundle.key is ${key.kms}, which signs in KMS: leave --key out`)
  }
  if (keyFile === undefined) {
    throw invalid(
      `give --key FILE, the PEM private key that belongs to policyBundle.key.file (${key.file})`,
    )
  }
  const signer = localSigner(await privateKeyOf(keyFile))
  return { keyId: '', sign: (message) => signer.sign(message) }
}

async function privateKeyOf(file: string): Promise<KeyObject> {
  const { text } = await readText(file, 'KEY_INVALID')
  try {
    return createPrivateKey(text)
  } catch {
    // No cause: Node's error message could quote part of the key.
    throw new AdmissionError(
      'KEY_INVALID',
      `${file} holds no private key in PEM, or one under a password`,
    )
  }
}

/**
 * The algorithms that the functions infer from a key, in order of preference: each key type's
 * default hash, and PKCS #1 before PSS.
 */
const ALGORITHMS: readonly SigningAlgorithmSpec[] = [
  'ECDSA_SHA_256',
  'ECDSA_SHA_384',
  'ECDSA_SHA_512',
  'RSASSA_PKCS1_V1_5_SHA_256',
  'RSASSA_PSS_SHA_256',
  'ED25519_SHA_512',
]

async function kmsSigner(
  reference: string,
  key: KmsKey,
  env: Readonly<Record<string, unknown>>,
): Promise<BundleSigner> {
  const { GetPublicKeyCommand, KMSClient, SignCommand } = await import('@aws-sdk/client-kms')
  const { keyId, region, endpoint } = key
  const credentials = awsCredentials(env)
  const client = new KMSClient({
    region,
    maxAttempts: 1,
    ...(endpoint !== undefined && { endpoint }),
    ...(credentials !== undefined && { credentials }),
  })
  const call = <T>(operation: string, send: (abortSignal: AbortSignal) => Promise<T>) =>
    callKms({
      doing: `KMS ${operation} of ${keyId} in ${region}`,
      signal: AbortSignal.timeout(SIGNING_MS),
      timeoutMs: KMS_CALL_TIMEOUT_MS,
      describe: describeKmsError,
      send,
    })
  const { SigningAlgorithms: listed = [] } = await call('GetPublicKey', (abortSignal) =>
    client.send(new GetPublicKeyCommand({ KeyId: keyId }), { abortSignal }),
  )
  const algorithm = ALGORITHMS.find((name) => listed.includes(name))
  if (algorithm === undefined) {
    throw invalid(
      `${reference} signs with ${listed.join(', ') || 'nothing'}, expected one of ${ALGORITHMS.join(', ')}`,
    )
  }
  return {
    keyId: reference,
    async sign(message) {
      const input = inputOf(message, algorithm, reference)
      const { Signature } = await call('Sign', (abortSignal) =>
        client.send(new SignCommand({ KeyId: keyId, SigningAlgorithm: algorithm, ...input }), {
          abortSignal,
        }),
      )
      return Signature ?? new Uint8Array()
    },
  }
}

/** The input of KMS Sign: a digest, or for Ed25519 the raw message, whose size KMS limits. */
function inputOf(message: Uint8Array, algorithm: SigningAlgorithmSpec, reference: string) {
  const [, bits] = /_SHA_(256|384|512)$/.exec(algorithm) ?? []
  if (algorithm !== 'ED25519_SHA_512') {
    const digest = createHash(`sha${bits}`).update(message).digest()
    return { MessageType: 'DIGEST', Message: digest } as const
  }
  if (message.length <= MAX_KMS_MESSAGE_BYTES) {
    return { MessageType: 'RAW', Message: message } as const
  }
  throw invalid(
    `${reference} is an Ed25519 key, and KMS signs at most ${MAX_KMS_MESSAGE_BYTES} bytes with one; the bundle has ${message.length}: take an ECDSA or RSA key`,
  )
}

function invalid(reason: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', reason)
}
