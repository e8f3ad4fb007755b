import { toBase64, utf8 } from '../bytes.ts'
import { Cache } from '../cache.ts'
import { AdmissionError, type CallFailure, toAdmissionError } from '../errors.ts'
import type { AddressPolicy } from '../http/address.ts'
import type { CallContext } from '../http/context.ts'
import type { GuardedFetch } from '../http/fetch.ts'
import { MAX_KEPT_TOKENS, MAX_REGISTRY_TOKEN_TTL_MS } from '../limits/registry.ts'
import type { CredentialsPort, RegistryCredential } from '../ports.ts'
import { type Challenge, listScopes, parseChallenges } from './challenge.ts'
import { mayLogInAt } from './realm.ts'
import { fetchToken, type TokenRequest } from './token.ts'
import type { Repository } from './types.ts'

/** How one review logs in. A header is the value of `Authorization`. */
export interface SessionAuth {
  /** The credential for this repository; undefined if there is none. */
  credential(where: Repository): Promise<RegistryCredential | undefined>
  /** The cached header for this repository and credential; undefined to try anonymously. */
  authorization(where: Repository): Promise<string | undefined>
  /**
   * A new header after a request sent with `refused` got a 401. Calls refused with the same header
   * share one renewal. Throws `REGISTRY_UNAUTHORIZED` when none can be obtained.
   */
  renew(
    where: Repository,
    refused: string | undefined,
    challenge: string | null,
    options?: RenewOptions,
  ): Promise<string>
  /**
   * Looks the credential up again after a refusal, once in a review. True if it has been rotated;
   * later calls then use the new one.
   */
  followRotation(where: Repository): Promise<boolean>
}

interface RenewOptions {
  /** Asks for the repository's own scope alone, whatever the challenge names. */
  ignoresScope?: boolean
}

export interface AuthOptions {
  fetch: GuardedFetch
  addresses: AddressPolicy
  now: () => number
  /** Registry host → other hosts its token service may be at. */
  tokenHosts: Readonly<Record<string, readonly string[]>>
  /** The actions that tokens are requested for; `pull` by default. */
  actions?: 'pull,push'
}

/** `Authorization` headers by `Login.key`. */
type HeaderCache = Cache<string>

/**
 * Registry authentication for one instance. Reviews share only tokens already issued, and only when
 * they use the same credential.
 */
export function createAuth(
  options: AuthOptions,
): (context: CallContext, credentials: CredentialsPort) => SessionAuth {
  const cache: HeaderCache = new Cache(MAX_KEPT_TOKENS)
  return (context, credentials) => new ReviewAuth(options, cache, context, credentials)
}

/**
 * A credential and its in-memory cache key. The key covers repository and credential, so a rotated
 * credential gets new tokens.
 */
interface Login {
  credential: RegistryCredential | undefined
  key: string
}

/** What a registry asks for: a login by one of these schemes, and a token for these scopes. */
interface Demand {
  challenges: readonly Challenge[]
  scopes: readonly string[]
}

class ReviewAuth implements SessionAuth {
  readonly #options: AuthOptions
  readonly #cache: HeaderCache
  readonly #context: CallContext
  readonly #credentials: CredentialsPort
  readonly #logins = new Map<string, Promise<Login>>()
  readonly #renewals = new Map<string, Promise<string>>()
  readonly #rotations = new Map<string, Promise<boolean>>()
  /** This review's tokens, including those too short-lived for the shared cache. */
  readonly #latest = new Map<string, string>()

  constructor(
    options: AuthOptions,
    cache: HeaderCache,
    context: CallContext,
    credentials: CredentialsPort,
  ) {
    this.#options = options
    this.#cache = cache
    this.#context = context
    this.#credentials = credentials
  }

  async credential(where: Repository): Promise<RegistryCredential | undefined> {
    return (await this.#login(where)).credential
  }

  async authorization(where: Repository): Promise<string | undefined> {
    const { key } = await this.#login(where)
    return this.#latest.get(key) ?? this.#cache.get(key, this.#options.now())
  }

  renew(
    where: Repository,
    refused: string | undefined,
    challenge: string | null,
    { ignoresScope }: RenewOptions = {},
  ): Promise<string> {
    const challenges = parseChallenges(challenge ?? '')
    const scopes = ignoresScope ? [] : listScopes(challenges, this.#options.actions !== undefined)
    const call = JSON.stringify([where.host, where.repository, refused])
    const renewal = this.#renewals.get(call) ?? this.#obtain(where, refused, { challenges, scopes })
    this.#renewals.set(call, renewal)
    return renewal
  }

  async followRotation(where: Repository): Promise<boolean> {
    const { reread } = this.#credentials
    if (reread === undefined) return false
    const place = toPlace(where)
    const rotation = this.#rotations.get(place) ?? this.#replaceLogin(where, reread)
    this.#rotations.set(place, rotation)
    return rotation
  }

  async #replaceLogin(where: Repository, reread: CredentialsPort): Promise<boolean> {
    // The refusal may have been a cloud provider's, in the look-up itself.
    const refused = await this.#login(where).catch(() => undefined)
    const login = await this.#lookUp(where, reread).catch(() => undefined)
    if (login === undefined || login.key === refused?.key) return false
    this.#logins.set(toPlace(where), Promise.resolve(login))
    this.#renewals.clear()
    return true
  }

  async #obtain(where: Repository, refused: string | undefined, demand: Demand): Promise<string> {
    const { credential, key } = await this.#login(where)
    this.#latest.delete(key)
    this.#cache.delete(key)
    const { header, expiresAt } = await this.#answer(where, credential, demand)
    if (header === refused) throw unauthorized(where, 'the credential for it was refused')
    this.#latest.set(key, header)
    this.#cache.set(key, header, expiresAt)
    return header
  }

  async #answer(
    where: Repository,
    credential: RegistryCredential | undefined,
    { challenges, scopes }: Demand,
  ): Promise<{ header: string; expiresAt: number }> {
    const bearer = challenges.find(({ scheme }) => scheme === 'bearer')
    const basic = challenges.some(({ scheme }) => scheme === 'basic')
    const lasting = this.#options.now() + MAX_REGISTRY_TOKEN_TTL_MS
    if (bearer !== undefined && credential?.kind === 'token') {
      return { header: `Bearer ${credential.token}`, expiresAt: lasting }
    }
    if (bearer !== undefined) return this.#askTokenService(where, credential, bearer, scopes)
    if (basic && credential?.kind === 'basic') {
      return { header: basicHeader(credential), expiresAt: lasting }
    }
    throw credential === undefined
      ? unauthorized(where, 'there is no credential for it', 'no-credential')
      : unauthorized(where, 'it requires an unsupported authentication scheme')
  }

  async #askTokenService(
    where: Repository,
    credential: RegistryCredential | undefined,
    challenge: Challenge,
    scopes: readonly string[],
  ): Promise<{ header: string; expiresAt: number }> {
    const { addresses, tokenHosts, now } = this.#options
    const text = challenge.params.get('realm') ?? ''
    if (!URL.canParse(text)) throw unauthorized(where, 'its token service has no URL')
    const realm = new URL(text)
    if (credential !== undefined && !mayLogInAt(realm, where.host, addresses, tokenHosts)) {
      const elsewhere = `its token service is at ${realm.host}, which is not trusted with its credential; to trust it, set tokenHost in registries.credentials`
      throw unauthorized(where, elsewhere, 'untrusted-token-service')
    }
    const name = `repository:${where.repository}`
    const others = scopes.filter((scope) => scope.replace(/:(?:pull|push|,)+$/, '') !== name)
    const request = {
      realm,
      service: challenge.params.get('service'),
      // A gateway may know the repository by another name, and some services read one scope only.
      scopes: [...new Set(others), `${name}:${this.#options.actions ?? 'pull'}`],
      repository: `${where.host}/${where.repository}`,
      basic: credential?.kind === 'basic' ? basicHeader(credential) : undefined,
      refreshToken: credential?.kind === 'identity' ? credential.token : undefined,
    }
    const ask = (each: TokenRequest) => fetchToken(each, this.#options.fetch, this.#context, now)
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

  #login(where: Repository): Promise<Login> {
    const place = toPlace(where)
    const login = this.#logins.get(place) ?? this.#lookUp(where, this.#credentials)
    this.#logins.set(place, login)
    return login
  }

  async #lookUp(where: Repository, credentials: CredentialsPort): Promise<Login> {
    const { host, repository } = where
    const { limit, signal } = this.#context
    // A credential provider may use the network, so it is subject to the concurrency limit.
    const credential = await limit(() => credentials(host, repository, signal)).catch(
      (thrown: unknown) => {
        throw asLoginError(thrown, `credential for ${host}`)
      },
    )
    return { credential, key: `${toPlace(where)} ${JSON.stringify(credential ?? null)}` }
  }
}

export function isRefusal(thrown: unknown): thrown is AdmissionError {
  return thrown instanceof AdmissionError && thrown.code === 'REGISTRY_UNAUTHORIZED'
}

function toPlace({ host, repository }: Repository): string {
  return JSON.stringify([host, repository])
}

export function basicHeader(credential: { username: string; password: string }): string {
  return `Basic ${toBase64(utf8(`${credential.username}:${credential.password}`))}`
}

function unauthorized(
  { host, repository }: Repository,
  why: string,
  reason?: CallFailure,
): AdmissionError {
  return new AdmissionError('REGISTRY_UNAUTHORIZED', `${host}/${repository}: ${why}`, {
    host,
    reason,
  })
}

/**
 * Reports a bad token response as a login failure, so that it is not attributed to the requested
 * content.
 */
function asLoginError(thrown: unknown, doing: string): AdmissionError {
  const error = toAdmissionError(thrown, doing)
  const isAboutContent =
    error.code === 'REGISTRY_RESPONSE_INVALID' || error.code === 'REGISTRY_TOO_LARGE'
  return isAboutContent
    ? new AdmissionError('REGISTRY_UNAUTHORIZED', error.message, { cause: error })
    : error
}
