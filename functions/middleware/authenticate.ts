import type { MiddlewareHandler } from 'hono'
import type { ClientCertificate } from '#functions/adapters/ports.ts'
import { type Bytes, equal, fromHex, utf8 } from '#shared/bytes.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import type { HashPort } from '#shared/ports.ts'
import { type AddressRange, isInRange, parseAddress, parseRange } from './address.ts'
import { type Bindings, type Env, NOT_FOUND, respond } from './http.ts'

export interface AuthenticateOptions {
  deployment: Deployment
  /** Epoch milliseconds. */
  now: () => number
  hash: HashPort
}

/** Why a caller was refused. For the log only: the caller always gets the same empty 404. */
export interface Refusal {
  refusal: AuthFailure | 'image-review'
  cluster?: string
}

type AuthFailure = 'cluster' | 'token' | 'bearer' | 'address' | 'certificate' | 'expired'

export interface AuthenticateVariables {
  cluster: ClusterConfig
  refusal?: Refusal
}

/** Identifies the calling cluster by the route's `:cluster` and `:token`, or responds with 404. */
export function authenticate(
  options: AuthenticateOptions,
): MiddlewareHandler<Env<AuthenticateVariables>> {
  const identify = createAuthenticator(options)
  return async (c, next) => {
    const result = identify({
      cluster: c.req.param('cluster') ?? '',
      token: c.req.param('token') ?? '',
      authorization: c.req.header('authorization'),
      address: c.env.address,
      certificate: c.env.certificate,
      trustedCaller: c.env.trustedCaller,
    })
    if ('refusal' in result) {
      c.set('refusal', result)
      return respond(NOT_FOUND)
    }
    c.set('cluster', result.config)
    return next()
  }
}

interface Credentials extends Pick<Bindings, 'address' | 'certificate' | 'trustedCaller'> {
  cluster: string
  token: string
  authorization: string | undefined
}

/** Hash lists are padded to this length, so that timing does not reveal how many are configured. */
const SLOTS = 2
/** Padding: a hash with no known preimage. */
const DUMMY_HASH = new Uint8Array(32)

interface Tenant {
  config: ClusterConfig
  tokens: readonly Bytes[]
  bearer: readonly Bytes[]
  ranges: readonly AddressRange[] | undefined
  notAfter: number
}

/**
 * All requirements are checked for every caller, and tokens are compared by their hashes in constant
 * time, for an unknown cluster against dummies: timing does not reveal why a caller was refused.
 */
function createAuthenticator({ deployment, now, hash }: AuthenticateOptions) {
  const tenants = new Map(
    deployment.config.clusters.map((config) => [config.name, toTenant(config)]),
  )
  return (credentials: Credentials): Tenant | Refusal => {
    const { cluster, token, authorization, address, certificate } = credentials
    const tenant = tenants.get(cluster)
    const bearer = /^bearer +(\S+) *$/i.exec(authorization ?? '')?.[1] ?? ''
    const hasToken = isAmong(hash.sha256(utf8(token)), tenant?.tokens ?? [])
    // Most callers send no bearer token, and skipping the hash then leaks nothing.
    const hasBearer = bearer !== '' && isAmong(hash.sha256(utf8(bearer)), tenant?.bearer ?? [])
    if (tenant === undefined) return { refusal: 'cluster' }
    if (credentials.trustedCaller) return tenant
    // Parsing a certificate takes observable time, so do it only for callers with a valid token.
    const isCertified = !hasToken || hasAcceptedCertificate(tenant.config.mtls, certificate)
    const refusal = firstRefusal([
      ['token', hasToken],
      ['bearer', tenant.config.bearer === undefined || hasBearer],
      ['certificate', isCertified],
      ['address', isWithin(address, tenant.ranges)],
      ['expired', now() < tenant.notAfter],
    ])
    return refusal === undefined ? tenant : { refusal, cluster }
  }
}

function toTenant(config: ClusterConfig): Tenant {
  return {
    config,
    tokens: toBytes(config.tokens),
    bearer: toBytes(config.bearer ?? []),
    ranges: config.cidrs?.flatMap((text) => parseRange(text) ?? []),
    notAfter:
      config.notAfter === undefined ? Number.POSITIVE_INFINITY : Date.parse(config.notAfter),
  }
}

function toBytes(hashes: readonly string[]): Bytes[] {
  return hashes.flatMap((hash) => fromHex(hash) ?? [])
}

function isAmong(hash: Bytes, known: readonly Bytes[]): boolean {
  let found = false
  for (let slot = 0; slot < Math.max(SLOTS, known.length); slot++) {
    const same = equal(hash, known[slot] ?? DUMMY_HASH)
    found = (same && slot < known.length) || found
  }
  return found
}

/** True when no ranges are required, or the address is known and within one. */
function isWithin(text: string | undefined, ranges: readonly AddressRange[] | undefined): boolean {
  if (ranges === undefined) return true
  const address = text === undefined ? undefined : parseAddress(text)
  return address !== undefined && ranges.some((range) => isInRange(address, range))
}

/** True when no certificate is required, or there is one that is in every list. */
function hasAcceptedCertificate(
  mtls: ClusterConfig['mtls'],
  read: (() => ClientCertificate | undefined) | undefined,
): boolean {
  if (mtls === undefined) return true
  const shown = read?.()
  if (shown === undefined) return false
  const { fingerprints, subjects } = mtls
  return (
    (fingerprints !== undefined || subjects !== undefined) &&
    (fingerprints?.includes(shown.fingerprint) ?? true) &&
    (subjects?.includes(shown.subject) ?? true)
  )
}

function firstRefusal(
  requirements: readonly (readonly [AuthFailure, boolean])[],
): AuthFailure | undefined {
  return requirements.find(([, met]) => !met)?.[0]
}
