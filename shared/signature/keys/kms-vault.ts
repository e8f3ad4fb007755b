import { type Bytes, concat, fromBase64, fromHex, sha256 } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { MAX_KEY_VERSIONS } from '../../limits/kms.ts'
import type { VaultKey, VaultPort, VaultPublicKey, VaultVerification } from '../../ports.ts'
import { quote } from '../../truncate.ts'
import { computeDigest, importVerifyingKey, type VerifyingKey } from './key.ts'
import { type ConfirmCall, type FetchedKey, TRUST_OLDER, type VersionList } from './kms-service.ts'
import { publicKeyFromPem } from './pem.ts'

/** Transit key types that can sign, each with its expected `VerifyingKey.name`. */
const TYPES: Readonly<Record<string, string>> = {
  'ecdsa-p256': 'ECDSA P-256',
  'ecdsa-p384': 'ECDSA P-384',
  'ecdsa-p521': 'ECDSA P-521',
  ed25519: 'Ed25519',
  'rsa-2048': 'RSA 2048',
  'rsa-3072': 'RSA 3072',
  'rsa-4096': 'RSA 4096',
}

/** The DER prefix before the 32 bytes of an Ed25519 key in a SubjectPublicKeyInfo (RFC 8410). */
const ED25519_PREFIX = '302a300506032b6570032100'

/**
 * The latest version of a transit key, the only one that cosign verifies with. Throws as
 * `ServiceKey.fetch` does.
 */
export async function fetchVaultKey(
  target: VaultKey,
  port: VaultPort,
  signal: AbortSignal,
): Promise<FetchedKey> {
  const answer = await port.getPublicKey(target, signal)
  const older = listOlder(answer, target, port).slice(0, MAX_KEY_VERSIONS - 1)
  return {
    ...(await toFetchedKey(answer, target, port)),
    async explain({ message, signature, hashAlgorithm }) {
      for (const load of older) {
        const version = await load().catch(() => undefined)
        const { key } = version ?? {}
        if (!(await key?.verify(message, signature, hashAlgorithm).catch(() => false))) continue
        return `signature is by version ${version?.version} of this key, and only the latest (${answer.version}) is trusted; ${TRUST_OLDER}`
      }
      return undefined
    },
  }
}

/** Every version from `min_decryption_version` on. One call returns all their public keys. */
export async function listVaultVersions(
  target: VaultKey,
  port: VaultPort,
  signal: AbortSignal,
): Promise<VersionList> {
  const answer = await port.getPublicKey(target, signal)
  const latest = await toFetchedKey(answer, target, port)
  return { versions: [async () => latest, ...listOlder(answer, target, port)] }
}

/** Each version is imported on first use. One more than the limit shows that there are too many. */
function listOlder({ type, older = [] }: VaultPublicKey, target: VaultKey, port: VaultPort) {
  return older.slice(0, MAX_KEY_VERSIONS).map((each) => {
    let imported: FetchedKey | undefined
    return async () => {
      imported ??= await toFetchedKey({ type, ...each }, target, port)
      return imported
    }
  })
}

async function toFetchedKey(
  answer: VaultPublicKey,
  target: VaultKey,
  port: VaultPort,
): Promise<FetchedKey> {
  return {
    key: await toVerifyingKey(answer, target),
    version: String(answer.version),
    verify: async (call, signal) =>
      port.verify(target, await toVerification(call, answer.version), signal),
  }
}

async function toVerification(
  { message, signature, algorithm: { hash } }: ConfirmCall,
  version: number,
): Promise<VaultVerification> {
  if (hash === undefined) return { input: message, signature, version }
  const input = await computeDigest(hash, message)
  const names = { sha256: 'sha2-256', sha384: 'sha2-384', sha512: 'sha2-512' } as const
  return { input, hash: names[hash], signature, version }
}

async function toVerifyingKey(answer: VaultPublicKey, target: VaultKey): Promise<VerifyingKey> {
  const { type, version, publicKey } = answer
  const expected = Object.hasOwn(TYPES, type) ? TYPES[type] : undefined
  if (expected === undefined) {
    throw unfit(
      target,
      `type ${quote(type, 40)} is not supported, only ${Object.keys(TYPES).join(', ')}`,
    )
  }
  if (publicKey === '')
    throw unfit(target, 'Vault returned no public key; derived keys are not supported')
  const key = await importVerifyingKey(
    type === 'ed25519' ? ed25519Spki(publicKey, target) : publicKeyFromPem(publicKey),
  )
  if (key.name !== expected) {
    throw unfit(target, `version ${version} is ${key.name} although its type is ${type}`)
  }
  return type === 'ed25519' ? refusingPrehashed(key, target) : key
}

function ed25519Spki(publicKey: string, target: VaultKey): Bytes {
  const [prefix, raw] = [fromHex(ED25519_PREFIX), fromBase64(publicKey)]
  if (prefix !== undefined && raw?.length === 32) return concat(prefix, raw)
  throw unfit(target, 'its public key is not the base64 of 32 bytes')
}

/**
 * Wraps an Ed25519 key to throw `POLICY_UNSUPPORTED` for a signature over the message's SHA-256
 * digest, which is what cosign has Vault sign. The key did make it, so it is not rejected. Nor is
 * it accepted: anyone who can get 32 chosen bytes signed could produce one.
 */
function refusingPrehashed(key: VerifyingKey, { name }: VaultKey): VerifyingKey {
  return {
    ...key,
    async verify(message, signature) {
      const verified = await key.verify(message, signature)
      if (verified !== undefined) return verified
      if ((await key.verify(await sha256(message), signature)) === undefined) return undefined
      const found = 'the signature is of the SHA-256 digest, as cosign makes it with an Ed25519 key'
      const advice = 'which other tools cannot verify; sign with an ecdsa-p256 key'
      throw new AdmissionError('POLICY_UNSUPPORTED', `Vault key ${name}: ${found}, ${advice}`)
    },
  }
}

function unfit({ name, mount }: VaultKey, reason: string): AdmissionError {
  return new AdmissionError('KEY_INVALID', `Vault key ${name} in ${mount}: ${reason}`)
}
