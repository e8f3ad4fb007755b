import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes } from 'node:crypto'
import { p256, p384, p521 } from '@noble/curves/nist.js'
import { signDigest, verifyDigest } from '#cli/crypto/digest.ts'
import type { RegistryReply } from '#cli/emulators/registry/routes.ts'
import type { FakeEntra } from './entra.ts'
import { type AzureRequest, reply } from './reply.ts'

export interface FakeKeyVersion {
  version: string
  privateKey: KeyObject
  publicKey: KeyObject
  /** Times are in seconds. Tests may change them. */
  attributes: { enabled: boolean; created: number; nbf?: number; exp?: number }
  /** Replaces members of the JSON Web Key. */
  jwk: object
}

const CURVES = { 'P-256': p256, 'P-384': p384, 'P-521': p521 }
const ECDSA = { ES256: 'P-256', ES384: 'P-384', ES512: 'P-521' } as Record<string, string>
const PAGE_SIZE = 25

/** Every vault and managed HSM. They all have the same keys. */
export class FakeKeyVault {
  readonly #keys = new Map<string, FakeKeyVersion[]>()
  readonly #entra: FakeEntra
  readonly #tenant: string
  readonly #now: () => number

  constructor(entra: FakeEntra, tenant: string, now: () => number) {
    this.#entra = entra
    this.#tenant = tenant
    this.#now = now
  }

  /** Adds a version, on a curve or with so many bits of RSA. */
  addVersion(name: string, kind: string | number = 'P-256'): FakeKeyVersion {
    const { privateKey } =
      typeof kind === 'string'
        ? generateKeyPairSync('ec', { namedCurve: kind })
        : generateKeyPairSync('rsa', { modulusLength: kind })
    // A curve builds its tables on first use, which must not count against a call's timeout.
    CURVES[kind as keyof typeof CURVES]?.Point.BASE.multiply(2n)
    const versions = this.#keys.get(name.toLowerCase()) ?? []
    const added = {
      version: randomBytes(16).toString('hex'),
      privateKey,
      publicKey: createPublicKey(privateKey),
      attributes: { enabled: true, created: 1_700_000_000 + versions.length },
      jwk: {},
    }
    this.#keys.set(name.toLowerCase(), [...versions, added])
    return added
  }

  /** Undefined for the hosts of other services. */
  answer(request: AzureRequest): RegistryReply | undefined {
    const { method, url, headers } = request
    const domain = /\.((?:vault|managedhsm)\.\w+\.\w+)$/.exec(url.host)?.[1]
    if (domain === undefined) return undefined
    const resource = `https://${domain}`
    if (headers.authorization !== `Bearer ${this.#entra.tokenFor(url.host, resource)}`) {
      const authority = `https://login.microsoftonline.com/${this.#tenant}`
      const challenge = `Bearer authorization="${authority}", resource="${resource}"`
      return reply(401, { error: { code: 'Unauthorized' } }, { 'www-authenticate': challenge })
    }
    if (!url.searchParams.has('api-version')) return fail(400, 'BadParameter')
    const [, name = '', version, action] =
      /^\/keys\/([^/]+)\/?([^/]*?)\/?(sign|verify)?$/.exec(url.pathname) ?? []
    const versions = this.#keys.get(name.toLowerCase()) ?? []
    const getKid = (each: FakeKeyVersion) => `${url.origin}/keys/${name}/${each.version}`
    if (version === 'versions') return list(url, versions, getKid)
    const key = version ? versions.find((each) => each.version === version) : versions.at(-1)
    if (key === undefined) return fail(404, 'KeyNotFound')
    if (method !== (action ? 'POST' : 'GET')) return fail(405, 'MethodNotAllowed')
    if (action !== undefined) return this.#operate(action, key, getKid(key), request.body)
    const jwk = key.publicKey.export({ format: 'jwk' })
    const kty = `${jwk.kty}${domain.startsWith('managedhsm') ? '-HSM' : ''}`
    const described = { ...jwk, kid: getKid(key), kty, key_ops: ['sign', 'verify'], ...key.jwk }
    // As in Azure, this is the answer for a disabled or expired key too.
    return reply(200, { key: described, attributes: key.attributes })
  }

  #operate(action: string, key: FakeKeyVersion, kid: string, body: string): RegistryReply {
    const { enabled, exp = Infinity } = key.attributes
    if (!enabled) return fail(403, 'Forbidden', 'KeyDisabled')
    if (action === 'sign' && exp * 1000 <= this.#now()) return fail(403, 'Forbidden', 'KeyExpired')
    const { alg, value, digest: given = value } = JSON.parse(body)
    const digest = Buffer.from(given, 'base64url')
    const { crv } = key.publicKey.export({ format: 'jwk' })
    const fits = crv === undefined ? alg.startsWith('RS') : ECDSA[alg] === crv
    if (!fits || digest.length * 8 !== Number(alg.slice(2))) return fail(400, 'BadParameter')
    const curve = CURVES[crv as keyof typeof CURVES] as typeof p256 | undefined
    const scheme = curve ? 'ECDSA' : 'RSASSA_PKCS1_V1_5'
    if (action === 'sign') {
      const signed = signDigest(key.privateKey, scheme, digest)
      const raw = curve?.Signature.fromBytes(signed, 'der').toBytes('compact') ?? signed
      return reply(200, { kid, value: Buffer.from(raw).toString('base64url') })
    }
    const raw = Buffer.from(value, 'base64url')
    if (curve && raw.length !== curve.lengths.signature) return fail(400, 'BadParameter')
    const signature = curve?.Signature.fromBytes(raw, 'compact').toBytes('der') ?? raw
    return reply(200, { value: verifyDigest(key.publicKey, scheme, digest, signature) })
  }
}

/** Versions are listed by their random names, and the link spells out the port. */
function list(url: URL, versions: FakeKeyVersion[], getKid: (key: FakeKeyVersion) => string) {
  const start = Number(url.searchParams.get('$skiptoken'))
  const end = start + PAGE_SIZE
  const value = versions
    .toSorted((a, b) => a.version.localeCompare(b.version))
    .slice(start, end)
    .map((each) => ({ kid: getKid(each), attributes: each.attributes }))
  const query = `api-version=${url.searchParams.get('api-version')}&$skiptoken=${end}`
  const nextLink = end < versions.length ? `${url.origin}:443${url.pathname}?${query}` : null
  return reply(200, { value, nextLink })
}

function fail(status: number, code: string, inner?: string): RegistryReply {
  return reply(status, { error: { code, message: code, innererror: { code: inner } } })
}
