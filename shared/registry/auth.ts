import { Cache } from '../cache.ts'
import type { CallContext } from '../http/context.ts'
import { MAX_KEPT_TOKENS } from '../limits/registry.ts'
import type { CredentialsPort, RegistryCredential } from '../ports.ts'
import { type Demand, isSameDemand, listScopes, parseChallenges } from './challenge.ts'
import { KnownRegistries } from './known.ts'
import {
  type AuthOptions,
  answerDemand,
  asLoginError,
  type IssuedHeader,
  isRefusal,
  unauthorized,
} from './login.ts'
import type { Repository } from './types.ts'

/** How one review logs in. A header is the value of `Authorization`. */
export interface SessionAuth {
  readonly known: KnownRegistries
  /** The credential for this repository; undefined if there is none. */
  credential(where: Repository): Promise<RegistryCredential | undefined>
  /** The cached header for this repository and credential; undefined to try anonymously. */
  authorization(where: Repository): Promise<string | undefined>
  /** True if `authorization` or `logInEarly` may have a header. It does not look up the credential. */
  mayHaveHeader(where: Repository): boolean
  /**
   * Logs in as the registry has asked for before, if it has. The header is used for other requests
   * only after `keep`. A failure gives undefined, and `renew` throws it for the same challenge.
   */
  logInEarly(where: Repository): Promise<{ header: string; keep(): void } | undefined>
  /**
   * Drops a login that this review has sent before the repository asked for one, and sends no
   * further early login. Returns false if there was no such login.
   */
  dropGuess(where: Repository): Promise<boolean>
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

interface KeptHeader {
  header: string
  /** True if the header was obtained before the repository asked for a login. */
  isGuess: boolean
}

/** By `Login.key`. */
type HeaderCache = Cache<KeptHeader>

/**
 * Registry authentication for one instance. Reviews share only tokens already issued, and only when
 * they use the same credential.
 */
export function createAuth(
  options: AuthOptions,
): (context: CallContext, credentials: CredentialsPort) => SessionAuth {
  const cache: HeaderCache = new Cache(MAX_KEPT_TOKENS)
  const known = new KnownRegistries(options.now)
  return (context, credentials) => new ReviewAuth(options, { cache, known }, context, credentials)
}

/**
 * A credential and its in-memory cache key. The key covers repository and credential, so a rotated
 * credential gets new tokens.
 */
interface Login {
  credential: RegistryCredential | undefined
  key: string
}

/** A login that was made before the registry asked for it. */
interface EarlyLogin {
  demand: Demand
  answer: Promise<IssuedHeader>
}

class ReviewAuth implements SessionAuth {
  readonly known: KnownRegistries
  readonly #options: AuthOptions
  readonly #cache: HeaderCache
  readonly #context: CallContext
  readonly #credentials: CredentialsPort
  readonly #logins = new Map<string, Promise<Login>>()
  readonly #renewals = new Map<string, Promise<string>>()
  readonly #rotations = new Map<string, Promise<boolean>>()
  /** This review's tokens, including those too short-lived for the shared cache. */
  readonly #latest = new Map<string, KeptHeader>()
  /** By `Login.key`. Undefined once the registry has said what it wants. */
  readonly #early = new Map<string, EarlyLogin | undefined>()
  /** The state of each login sent unasked, by `Login.key`, until the registry's challenge. */
  readonly #guesses = new Map<string, 'used' | 'dropped'>()

  constructor(
    options: AuthOptions,
    { cache, known }: { cache: HeaderCache; known: KnownRegistries },
    context: CallContext,
    credentials: CredentialsPort,
  ) {
    this.#options = options
    this.#cache = cache
    this.known = known
    this.#context = context
    this.#credentials = credentials
  }

  async credential(where: Repository): Promise<RegistryCredential | undefined> {
    return (await this.#login(where)).credential
  }

  async authorization(where: Repository): Promise<string | undefined> {
    const { key } = await this.#login(where)
    const kept = this.#latest.get(key) ?? this.#cache.get(key, this.#options.now())
    return kept?.isGuess && !this.#useGuess(key) ? undefined : kept?.header
  }

  mayHaveHeader({ host }: Repository): boolean {
    return this.#latest.size > 0 || this.known.hasLogin(host)
  }

  async logInEarly(where: Repository): ReturnType<SessionAuth['logInEarly']> {
    const login = await this.#login(where)
    const { credential, key } = login
    const demand = this.known.getDemand(where.host, credential)
    if (demand && !this.#early.has(key))
      this.#early.set(key, { demand, answer: this.#answer(where, login, demand) })
    const early = this.#early.get(key)
    const issued = await early?.answer.catch((thrown: unknown) => {
      // A token service that hangs may be one that the registry no longer names.
      if (!isRefusal(thrown)) this.known.forgetDemand(where.host, credential)
    })
    if (!early || !issued || !this.#useGuess(key)) return undefined
    const keep = () => {
      if (this.#guesses.get(key) === 'used') this.#keep(where, login, early.demand, issued, true)
    }
    return { header: issued.header, keep }
  }

  async dropGuess(where: Repository): Promise<boolean> {
    const { credential, key } = await this.#login(where)
    if (!this.#guesses.has(key)) return false
    this.#guesses.set(key, 'dropped')
    this.#cache.delete(key)
    this.known.forgetDemand(where.host, credential)
    return true
  }

  /** Records that a login is sent unasked. Returns false if this review has already dropped it. */
  #useGuess(key: string): boolean {
    if (!this.#guesses.has(key)) this.#guesses.set(key, 'used')
    return this.#guesses.get(key) === 'used'
  }

  renew(
    where: Repository,
    refused: string | undefined,
    challenge: string | null,
    { ignoresScope }: RenewOptions = {},
  ): Promise<string> {
    const challenges = parseChallenges(challenge ?? '')
    const named = ignoresScope ? [] : listScopes(challenges, this.#options.actions !== undefined)
    const own = `repository:${where.repository}`
    const scopes = named.filter((scope) => scope.replace(/:(?:pull|push|,)+$/, '') !== own)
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
    const login = await this.#login(where)
    const early = this.#early.get(login.key)
    this.#early.set(login.key, undefined)
    this.#guesses.delete(login.key)
    this.#latest.delete(login.key)
    this.#cache.delete(login.key)
    const isAnswered = early && refused === undefined && isSameDemand(early.demand, demand)
    const issued = await (isAnswered ? early.answer : this.#answer(where, login, demand))
    if (issued.header === refused) throw unauthorized(where, 'the registry rejected the login')
    this.#keep(where, login, demand, issued, false)
    return issued.header
  }

  #answer(where: Repository, { credential }: Login, demand: Demand): Promise<IssuedHeader> {
    return answerDemand(where, credential, demand, { ...this.#options, context: this.#context })
  }

  #keep(
    { host }: Repository,
    { credential, key }: Login,
    demand: Demand,
    { header, expiresAt }: IssuedHeader,
    isGuess: boolean,
  ): void {
    this.known.noteDemand(host, credential, demand)
    this.#latest.set(key, { header, isGuess })
    this.#cache.set(key, { header, isGuess }, expiresAt)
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

function toPlace({ host, repository }: Repository): string {
  return JSON.stringify([host, repository])
}
