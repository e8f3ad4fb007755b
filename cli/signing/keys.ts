import { createHash, createPublicKey, type KeyObject, sign, verify } from 'node:crypto'
import type { SigningAlgorithmSpec } from '@aws-sdk/client-kms'
import { type AwsPlatform, getAwsClient } from '#functions/adapters/aws/client.ts'
import { describeKmsError } from '#functions/adapters/kms/aws-error.ts'
import { callKms } from '#functions/adapters/kms/call.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_KMS_MESSAGE_BYTES } from '#shared/limits/kms.ts'
import { SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import type { KmsKey } from '#shared/ports.ts'
import type { HashAlgorithm } from '#shared/signature/types.ts'

/** Produces signatures in cosign's formats: ECDSA in DER, RSA PKCS#1 v1.5, Ed25519. */
export interface KeySigner {
  /** Base64 SHA-256 of the public key, which cosign uses as the key hint of a Sigstore bundle. */
  readonly hint: string
  readonly publicKey: KeyObject
  readonly hash: HashAlgorithm
  /** Some RSA keys in Google Cloud sign only with PSS, which their public key does not tell. */
  readonly isPss?: boolean
  sign(message: Uint8Array): Promise<Uint8Array>
}

/** A signer with a private key at hand. cosign 2 hashes with SHA-256 whatever the curve, so that is the default. */
export function localSigner(privateKey: KeyObject, hash: HashAlgorithm = 'sha256'): KeySigner {
  const digest = privateKey.asymmetricKeyType === 'ed25519' ? null : hash
  const publicKey = createPublicKey(privateKey)
  return {
    hint: getHint(publicKey),
    publicKey,
    hash,
    sign: async (message) => sign(digest, message, privateKey),
  }
}

/** A key in KMS and how to reach it. */
export interface KmsSigningKey extends KmsKey, AwsPlatform {
  /** One of the key's signing algorithms; the first of `ALGORITHMS` that it has unless given. */
  algorithm?: string
  signal?: AbortSignal
}

/** Those that a verifier infers from a key: each key type's default hash, and PKCS #1 before PSS. */
const ALGORITHMS: readonly SigningAlgorithmSpec[] = [
  'ECDSA_SHA_256',
  'ECDSA_SHA_384',
  'ECDSA_SHA_512',
  'RSASSA_PKCS1_V1_5_SHA_256',
  'RSASSA_PSS_SHA_256',
  'ED25519_SHA_512',
]

/**
 * A signer whose private key stays in KMS: the digest is made here and signed there, as cosign does
 * it. Needs `kms:GetPublicKey` and `kms:Sign`. Throws as `callKms` does, and `KEY_INVALID`.
 */
export async function kmsSigner(key: KmsSigningKey): Promise<KeySigner> {
  const { GetPublicKeyCommand, SignCommand } = await import('@aws-sdk/client-kms')
  const { KMS } = await import('#functions/adapters/kms/aws.ts')
  const { keyId, region, signal = new AbortController().signal } = key
  const client = getAwsClient(key, KMS, key)
  const call = <T>(operation: string, send: (abortSignal: AbortSignal) => Promise<T>) =>
    callKms({
      doing: `KMS ${operation} of ${keyId} in ${region}`,
      signal,
      timeoutMs: SIGNING_CALL_MS,
      describe: describeKmsError,
      send,
    })
  const { PublicKey: spki, SigningAlgorithms: listed = [] } = await call(
    'GetPublicKey',
    (abortSignal) => client.send(new GetPublicKeyCommand({ KeyId: keyId }), { abortSignal }),
  )
  // KMS refuses a name it does not know.
  const named = key.algorithm as SigningAlgorithmSpec | undefined
  const algorithm = named ?? ALGORITHMS.find((name) => listed.includes(name))
  if (algorithm === undefined || spki === undefined) {
    const found = listed.join(', ') || 'nothing'
    throw unfit(keyId, `signs with ${found}, expected one of ${ALGORITHMS.join(', ')}`)
  }
  const publicKey = createPublicKey({ key: Buffer.from(spki), format: 'der', type: 'spki' })
  const hash = algorithm === 'ED25519_SHA_512' ? undefined : getHashAlgorithm(algorithm)
  const signAs = async (MessageType: 'RAW' | 'DIGEST', Message: Uint8Array) => {
    const input = { KeyId: keyId, SigningAlgorithm: algorithm, MessageType, Message }
    const { Signature } = await call('Sign', (abortSignal) =>
      client.send(new SignCommand(input), { abortSignal }),
    )
    return Signature ?? new Uint8Array()
  }
  const signWhole = (message: Uint8Array, because: string) => {
    if (message.length <= MAX_KMS_MESSAGE_BYTES) return signAs('RAW', message)
    const bound = `KMS signs at most ${MAX_KMS_MESSAGE_BYTES} bytes with such a key, not ${message.length}`
    throw unfit(keyId, `${because}, and ${bound}`)
  }
  return {
    hint: getHint(publicKey),
    publicKey,
    hash: hash ?? 'sha256',
    async sign(message) {
      if (hash === undefined) return signWhole(message, 'is an Ed25519 key')
      const digest = createHash(hash).update(message).digest()
      const signature = await signAs('DIGEST', digest)
      // The moto emulator, which pipelines are tested with, ignores the message type and hashes
      // again.
      if (!verify(hash, digest, publicKey, signature)) return signature
      return signWhole(message, 'is in an emulator that signs only whole messages')
    },
  }
}

function getHashAlgorithm(algorithm: string): HashAlgorithm {
  const [, bits] = /_SHA_(384|512)$/.exec(algorithm) ?? []
  return bits === undefined ? 'sha256' : bits === '384' ? 'sha384' : 'sha512'
}

export function getHint(publicKey: KeyObject): string {
  const spki = publicKey.export({ type: 'spki', format: 'der' })
  return createHash('sha256').update(spki).digest('base64')
}

function unfit(keyId: string, reason: string): AdmissionError {
  return new AdmissionError('KEY_INVALID', `KMS key ${keyId} ${reason}`)
}
