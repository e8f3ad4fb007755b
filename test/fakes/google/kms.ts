import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { signDigest } from '#cli/crypto/digest.ts'
import { computeCrc32c } from '#functions/adapters/kms/google/crc32c.ts'
import { type Answer, type Call, type Grant, parseObject, refuse } from './types.ts'

export const KEY_RING = 'projects/shop/locations/europe-west3/keyRings/images'

export interface FakeVersion {
  name: string
  algorithm: string
  /** Tests may change it. */
  state: 'ENABLED' | 'DISABLED' | 'DESTROYED' | 'DESTROY_SCHEDULED' | 'PENDING_GENERATION'
  privateKey: KeyObject
  pem: string
}

const PERMISSIONS: Readonly<Record<string, string>> = {
  'GET /publicKey': 'cloudkms.cryptoKeyVersions.viewPublicKey',
  'GET ': 'cloudkms.cryptoKeyVersions.list',
  'POST :asymmetricSign': 'cloudkms.cryptoKeyVersions.useToSign',
}

/** RSA keys are slow to make, so all versions of one size share one. */
const rsaPairs = new Map<string, { privateKey: KeyObject; publicKey: KeyObject }>()

/** The REST API of Cloud KMS, as far as signing keys need it. */
export class FakeCloudKms {
  /** What every principal may do. */
  readonly permissions = new Set(Object.values(PERMISSIONS))
  /** Google may return fewer versions than were asked for. */
  maxPageSize = 1000
  readonly #keys = new Map<string, FakeVersion[]>()

  /** Adds the next version to a key in `KEY_RING`, and creates the key if it is new. */
  addVersion(key: string, algorithm = 'EC_SIGN_P256_SHA256'): FakeVersion {
    const versions = this.#keys.get(`${KEY_RING}/cryptoKeys/${key}`) ?? []
    this.#keys.set(`${KEY_RING}/cryptoKeys/${key}`, versions)
    const { privateKey, publicKey } = generatePair(algorithm)
    const version: FakeVersion = {
      name: `${KEY_RING}/cryptoKeys/${key}/cryptoKeyVersions/${versions.length + 1}`,
      algorithm,
      state: 'ENABLED',
      privateKey,
      pem: publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    }
    versions.push(version)
    return version
  }

  handle(call: Call, grant: Grant | undefined): Answer {
    if (grant === undefined) return refuse(call, 'UNAUTHENTICATED')
    if (!grant.scopes.some((scope) => scope === 'cloudkms' || scope === 'cloud-platform'))
      return refuse(call, 'PERMISSION_DENIED', { reason: 'ACCESS_TOKEN_SCOPE_INSUFFICIENT' })
    const [, key = '', number, verb = ''] =
      /^\/v1\/(.+)\/cryptoKeyVersions(?:\/(\d+)([/:]\w+))?$/.exec(call.url.pathname) ?? []
    const permission = PERMISSIONS[`${call.method} ${verb}`]
    const versions = this.#keys.get(key)
    if (permission === undefined || versions === undefined) return refuse(call, 'NOT_FOUND')
    if (!this.permissions.has(permission)) return refuse(call, 'PERMISSION_DENIED')
    if (number === undefined) return this.#list(call, versions)
    const version = versions[Number(number) - 1]
    if (version === undefined) return refuse(call, 'NOT_FOUND')
    const { name, algorithm, state, pem } = version
    if (state !== 'ENABLED') {
      const violations = [{ type: `KEY_${state}`, subject: name }]
      return refuse(call, 'FAILED_PRECONDITION', { violations })
    }
    if (verb === ':asymmetricSign') return sign(call, version)
    const pemCrc32c = computeCrc32c(Buffer.from(pem))
    return { status: 200, body: { name, algorithm, pem, pemCrc32c, protectionLevel: 'SOFTWARE' } }
  }

  /** Orders by name as text, so that version 10 comes before version 2. */
  #list(call: Call, versions: readonly FakeVersion[]): Answer {
    const { filter, pageSize, pageToken = '0' } = Object.fromEntries(call.url.searchParams)
    if (filter !== undefined && filter !== 'state=ENABLED') return refuse(call, 'INVALID_ARGUMENT')
    const all = versions
      .filter(({ state }) => filter === undefined || state === 'ENABLED')
      .map(({ name, state, algorithm }) => ({ name, state, algorithm }))
      .sort((a, b) => (a.name < b.name ? -1 : 1))
    const end = Number(pageToken) + Math.min(Number(pageSize) || Infinity, this.maxPageSize)
    const page = all.slice(Number(pageToken), end)
    const body = {
      ...(page.length > 0 && { cryptoKeyVersions: page }),
      ...(end < all.length && { nextPageToken: String(end) }),
    }
    return { status: 200, body }
  }
}

function sign(call: Call, { name, algorithm, privateKey }: FakeVersion): Answer {
  const { digest: digests, digestCrc32c } = parseObject(call.body)
  const bits = algorithm.slice(-3)
  const digest = Buffer.from(Object(digests)[`sha${bits}`] ?? '', 'base64')
  const isDamaged = digestCrc32c !== undefined && `${digestCrc32c}` !== computeCrc32c(digest)
  if (digest.length * 8 !== Number(bits) || isDamaged) return refuse(call, 'INVALID_ARGUMENT')
  const padding = algorithm.includes('PSS') ? 'RSASSA_PSS' : 'RSASSA_PKCS1_V1_5'
  const signature = signDigest(privateKey, algorithm.startsWith('EC') ? 'ECDSA' : padding, digest)
  const body = {
    name,
    signature: signature.toString('base64'),
    signatureCrc32c: computeCrc32c(signature),
    ...(digestCrc32c !== undefined && { verifiedDigestCrc32c: true }),
  }
  return { status: 200, body }
}

function generatePair(algorithm: string) {
  if (algorithm === 'EC_SIGN_ED25519') return generateKeyPairSync('ed25519')
  const [, size] = /^EC_SIGN_P(\d+)/.exec(algorithm) ?? []
  const [, bits] = /^RSA_.*_(\d{4})/.exec(algorithm) ?? []
  if (bits === undefined)
    return generateKeyPairSync('ec', { namedCurve: size ? `P-${size}` : 'secp256k1' })
  const pair = rsaPairs.get(bits) ?? generateKeyPairSync('rsa', { modulusLength: Number(bits) })
  rsaPairs.set(bits, pair)
  return pair
}
