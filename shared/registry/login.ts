import { toBase64, utf8 } from '../bytes.ts'
import { AdmissionError, type CallFailure, toAdmissionError } from '../errors.ts'
import type { AddressPolicy } from '../http/address.ts'
import type { CallContext } from '../http/context.ts'
import type { GuardedFetch } from '../http/fetch.ts'
import { MAX_REGISTRY_TOKEN_TTL_MS } from '../limits/registry.ts'
import type { RegistryCredential } from '../ports.ts'
import type { Challenge, Demand } from './challenge.ts'
import { mayLogInAt } from './realm.ts'
import { fetchToken, type TokenRequest } from './token.ts'
import { type Repository, toApiHost, toSubject } from './types.ts'

export interface AuthOptions {
  fetch: GuardedFetch
  addresses: AddressPolicy
  now: () => number
  /** Registry host → other hosts its token service may be at. */
  tokenHosts: Readonly<Record<string, readonly string[]>>
  /** The actions that tokens are requested for; `pull` by default. */
  actions?: 'pull,push'
}

type LoginOptions = AuthOptions & { context: CallContext }

export interface IssuedHeader {
  header: string
  /** Epoch milliseconds. */
  expiresAt: number
}

/** Makes the `Authorization` header that a registry asks for. Throws `REGISTRY_UNAUTHORIZED`. */
export async function answerDemand(
  where: Repository,
  credential: RegistryCredential | undefined,
  { challenges, scopes }: Demand,
  options: LoginOptions,
): Promise<IssuedHeader> {
  const bearer = challenges.find(({ scheme }) => scheme === 'bearer')
  const basic = challenges.some(({ scheme }) => scheme === 'basic')
  const lasting = options.now() + MAX_REGISTRY_TOKEN_TTL_MS
  if (bearer !== undefined && credential?.kind === 'token') {
    return { header: `Bearer ${credential.token}`, expiresAt: lasting }
  }
  if (bearer !== undefined) return askTokenService(where, credential, bearer, scopes, options)
  if (basic && credential?.kind === 'basic') {
    return { header: basicHeader(credential), expiresAt: lasting }
  }
  throw credential === undefined
    ? unauthorized(where, 'the registry requires a login, and none is configured', 'no-credential')
    : unauthorized(where, 'it requires an unsupported authentication scheme')
}

async function askTokenService(
  where: Repository,
  credential: RegistryCredential | undefined,
  challenge: Challenge,
  scopes: readonly string[],
  options: LoginOptions,
): Promise<IssuedHeader> {
  const { addresses, tokenHosts, now } = options
  const text = challenge.params.get('realm') ?? ''
  if (!URL.canParse(text)) throw unauthorized(where, 'its token service has no URL')
  const realm = new URL(text)
  if (credential !== undefined && !mayLogInAt(realm, where.host, addresses, tokenHosts)) {
    const elsewhere = `its token service is at ${realm.host}, which is not trusted with its credential; to trust it, set tokenHost in registries.credentials`
    throw unauthorized(where, elsewhere, 'untrusted-token-service')
  }
  const request = {
    realm,
    service: challenge.params.get('service'),
    // A gateway may know the repository by another name, and some services read one scope only.
    scopes: [...new Set(scopes), `repository:${where.repository}:${options.actions ?? 'pull'}`],
    repository: `${where.host}/${where.repository}`,
    basic: credential?.kind === 'basic' ? basicHeader(credential) : undefined,
    refreshToken: credential?.kind === 'identity' ? credential.token : undefined,
  }
  const ask = (each: TokenRequest) => fetchToken(each, options.fetch, options.context, now)
  const { token, expiresAt } = await ask(request)
    .catch((thrown: unknown) => {
      // A config may hold what a credential helper printed, where this user marks a refresh token.
      const isMarked = credential?.kind === 'basic' && credential.username === '<token>'
      if (!isMarked || !isRefusal(thrown)) throw thrown
      return ask({ ...request, refreshToken: credential.password }).catch(() => {
        throw thrown
      })
    })
    .catch((thrown: unknown) => {
      throw asLoginError(thrown, 'logging in')
    })
  return { header: `Bearer ${token}`, expiresAt }
}

export function isRefusal(thrown: unknown): thrown is AdmissionError {
  return thrown instanceof AdmissionError && thrown.code === 'REGISTRY_UNAUTHORIZED'
}

/** Adds advice to Docker Hub's 429 for a client without a login, whose limit is far lower. */
export async function adviseLogin(
  thrown: unknown,
  where: Repository,
  auth: { credential(where: Repository): Promise<RegistryCredential | undefined> },
): Promise<unknown> {
  const isLimited = thrown instanceof AdmissionError && thrown.status === 429
  if (!isLimited || where.host !== toApiHost('docker.io') || (await auth.credential(where)))
    return thrown
  const advice =
    'Docker Hub limits anonymous clients by their address, so add a login for docker.io to registries.credentials'
  return thrown.append([advice])
}

export function basicHeader(credential: { username: string; password: string }): string {
  return `Basic ${toBase64(utf8(`${credential.username}:${credential.password}`))}`
}

export function unauthorized(where: Repository, why: string, reason?: CallFailure): AdmissionError {
  return AdmissionError.about(toSubject(where), 'REGISTRY_UNAUTHORIZED', why, {
    host: where.host,
    reason,
  })
}

/**
 * Reports a bad token response as a login failure, so that it is not attributed to the requested
 * content.
 */
export function asLoginError(thrown: unknown, doing: string): AdmissionError {
  const error = toAdmissionError(thrown, doing)
  const isAboutContent =
    error.code === 'REGISTRY_RESPONSE_INVALID' || error.code === 'REGISTRY_TOO_LARGE'
  return isAboutContent ? error.append([], 'REGISTRY_UNAUTHORIZED') : error
}
