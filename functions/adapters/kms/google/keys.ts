import { type Bytes, fromBase64, toBase64, utf8 } from '#shared/bytes.ts'
import type { GoogleKms } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { isRecord } from '#shared/json.ts'
import { SIGNING_CALL_MS } from '#shared/limits/signing.ts'
import type {
  CloudAlgorithm,
  CloudDigest,
  CloudKeyPort,
  CloudPublicKey,
  GoogleKey,
} from '#shared/ports.ts'
import { nameCloudKey } from '#shared/signature/keys/kms-reference.ts'
import { publicKeyFromPem } from '#shared/signature/keys/pem.ts'
import type { GooglePlatform } from '../../google/token.ts'
import { computeCrc32c } from './crc32c.ts'
import { type CloudKmsCall, createCloudKmsCall, InvalidResponseError } from './request.ts'

const VERSIONS_PER_PAGE = 500

/** Pages of enabled versions that are read. A key that is rotated daily fills them in five years. */
const MAX_PAGES = 4

/** The algorithms that cosign signs with. A public key alone tells neither hash nor padding. */
const ALGORITHMS: Readonly<Record<string, CloudAlgorithm>> = {
  EC_SIGN_P256_SHA256: { scheme: 'ECDSA', hash: 'sha256' },
  EC_SIGN_P384_SHA384: { scheme: 'ECDSA', hash: 'sha384' },
  RSA_SIGN_PKCS1_2048_SHA256: { scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha256' },
  RSA_SIGN_PKCS1_3072_SHA256: { scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha256' },
  RSA_SIGN_PKCS1_4096_SHA256: { scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha256' },
  RSA_SIGN_PKCS1_4096_SHA512: { scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha512' },
  RSA_SIGN_PSS_2048_SHA256: { scheme: 'RSASSA_PSS', hash: 'sha256' },
  RSA_SIGN_PSS_3072_SHA256: { scheme: 'RSASSA_PSS', hash: 'sha256' },
  RSA_SIGN_PSS_4096_SHA256: { scheme: 'RSASSA_PSS', hash: 'sha256' },
  RSA_SIGN_PSS_4096_SHA512: { scheme: 'RSASSA_PSS', hash: 'sha512' },
}

type KeyVersion = GoogleKey & { version: string }

/** Google Cloud KMS. It has no call that verifies an asymmetric signature. */
export function createGoogleKms(
  settings: GoogleKms,
  platform: GooglePlatform,
): CloudKeyPort<GoogleKey> {
  const call = createCloudKmsCall(settings, platform)
  return {
    async getPublicKey(key, signal) {
      const version = key.version ?? (await listVersions(call, key, signal))[0]
      if (version !== undefined) return getPublicKey(call, { ...key, version }, signal)
      throw new AdmissionError('KMS_REFUSED', `${nameCloudKey(key)}: no version is enabled`)
    },
    listVersions: (key, _limit, signal) => listVersions(call, key, signal),
    sign: (key, digest, signal) => sign(call, key, digest, signal),
  }
}

/** Cloud KMS refuses the public key of a version that is not enabled. */
async function getPublicKey(
  call: CloudKmsCall,
  key: KeyVersion,
  signal: AbortSignal,
): Promise<CloudPublicKey> {
  const doing = nameCloudKey(key)
  const read = (answer: Record<string, unknown>) => {
    const { pem, algorithm, pemCrc32c } = answer
    if (typeof pem !== 'string' || typeof algorithm !== 'string' || !/^\w{1,80}$/.test(algorithm))
      throw new InvalidResponseError('it describes no public key')
    checkIntegrity(key, answer.name, utf8(pem), pemCrc32c)
    return { pem, algorithm }
  }
  const permission = 'cloudkms.cryptoKeyVersions.viewPublicKey'
  const path = `${formatName(key)}/publicKey`
  const { pem, algorithm } = await call({ doing, permission, path, read }, signal)
  const known = Object.hasOwn(ALGORITHMS, algorithm) ? ALGORITHMS[algorithm] : undefined
  if (known === undefined) {
    const advice = 'use an EC P-256, EC P-384, RSA PKCS #1 or RSA PSS signing key'
    throw new AdmissionError('KEY_INVALID', `${doing}: ${algorithm} is not supported; ${advice}`)
  }
  return { version: key.version, spki: publicKeyFromPem(pem), algorithms: [known] }
}

/** Reads every page, because an order by name may put version 9 after version 10. */
async function listVersions(
  call: CloudKmsCall,
  key: GoogleKey,
  signal: AbortSignal,
): Promise<string[]> {
  const doing = `listing the versions of ${nameCloudKey({ service: 'google', name: key.name })}`
  const permission = 'cloudkms.cryptoKeyVersions.list'
  const query = new URLSearchParams({ filter: 'state=ENABLED', pageSize: `${VERSIONS_PER_PAGE}` })
  const found = new Set<string>()
  for (let pages = 0; pages < MAX_PAGES; pages++) {
    const path = `${key.name}/cryptoKeyVersions?${query}`
    const read = (answer: Record<string, unknown>) => readPage(answer, key)
    const { versions, next } = await call({ doing, permission, path, read }, signal)
    for (const version of versions) found.add(version)
    if (next === '') return [...found].sort((a, b) => Number(BigInt(b) - BigInt(a)))
    query.set('pageToken', next)
  }
  const advice = 'disable old versions, or name a version in the reference'
  throw new AdmissionError('KMS_REFUSED', `${doing}: more than ${MAX_PAGES} pages; ${advice}`)
}

/** Google leaves out an empty list, and the token of the last page. */
function readPage(
  { cryptoKeyVersions: listed = [], nextPageToken: next = '', error }: Record<string, unknown>,
  key: GoogleKey,
): { versions: string[]; next: string } {
  const isVersion = (each: unknown): each is Record<string, unknown> =>
    isRecord(each) && typeof each.state === 'string'
  if (error || !Array.isArray(listed) || !listed.every(isVersion) || typeof next !== 'string')
    throw new InvalidResponseError('it is not a list of versions')
  const versions = listed.flatMap(({ name, state }) => {
    const version = readVersion(name, key)
    if (version === undefined) throw new InvalidResponseError('it is about another key')
    return state === 'ENABLED' ? [version] : []
  })
  return { versions, next }
}

function sign(
  call: CloudKmsCall,
  key: KeyVersion,
  { algorithm, digest }: CloudDigest,
  signal: AbortSignal,
): Promise<Bytes> {
  const read = (answer: Record<string, unknown>) => {
    const signature = typeof answer.signature === 'string' && fromBase64(answer.signature)
    if (!signature || signature.length === 0) throw new InvalidResponseError('it has no signature')
    if (answer.verifiedDigestCrc32c !== true)
      throw new InvalidResponseError("the digest's checksum did not arrive")
    checkIntegrity(key, answer.name, signature, answer.signatureCrc32c)
    return signature
  }
  return call(
    {
      doing: `signing with ${nameCloudKey(key)}`,
      permission: 'cloudkms.cryptoKeyVersions.useToSign',
      path: `${formatName(key)}:asymmetricSign`,
      body: { digest: { [algorithm.hash]: toBase64(digest) }, digestCrc32c: computeCrc32c(digest) },
      timeoutMs: SIGNING_CALL_MS,
      read,
    },
    signal,
  )
}

/** https://cloud.google.com/kms/docs/data-integrity-guidelines */
function checkIntegrity(key: KeyVersion, name: unknown, data: Bytes, checksum: unknown): void {
  if (readVersion(name, key) !== key.version)
    throw new InvalidResponseError('it is about another key or version')
  if (checksum !== computeCrc32c(data)) throw new InvalidResponseError('its checksum is wrong')
}

/** The version that a resource name has, if it is of this key. A project has a number and an ID. */
function readVersion(name: unknown, key: GoogleKey): string | undefined {
  const pattern = /^projects\/[^/]+(\/.+)\/cryptoKeyVersions\/([1-9][0-9]{0,18})$/
  const [, inProject, version] = (typeof name === 'string' && pattern.exec(name)) || []
  return inProject === key.name.replace(/^projects\/[^/]+/, '') ? version : undefined
}

function formatName({ name, version }: KeyVersion): string {
  return `${name}/cryptoKeyVersions/${version}`
}
