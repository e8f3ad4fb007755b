import { AdmissionError } from '../errors.ts'
import type { AddressPolicy } from '../http/address.ts'
import type { BreakerTarget, CallContext } from '../http/context.ts'
import type { GuardedFetch, GuardedRequest, GuardedResponse } from '../http/fetch.ts'
import { startEarly } from '../lazy.ts'
import { MAX_ERROR_BYTES } from '../limits/registry.ts'
import type { SessionAuth } from './auth.ts'
import { listScopes, parseChallenges } from './challenge.ts'
import { describeErrorCode } from './errors.ts'
import { isWebPage } from './intact.ts'
import { adviseLogin, isRefusal } from './login.ts'
import { ACCEPT_MANIFESTS } from './manifest.ts'
import { isManifest, type RedirectedRegistries, type RedirectedResponse } from './redirected.ts'
import { isDeliberate, toRefusal } from './refusal.ts'
import { formatRepository, type Repository, toSubject } from './types.ts'

export interface ConnectionOptions {
  fetch: GuardedFetch
  addresses: AddressPolicy
  /** The value of `registries.noReferrersApi`. */
  noReferrersApi?: readonly string[] | undefined
  /** Without it, a registry behind a redirect gets no token. */
  redirected?: RedirectedRegistries | undefined
}

/** A response, and whether it came without an `Authorization` header, which a redirect drops. */
export interface RegistryResponse extends RedirectedResponse {
  isAnonymous: boolean
}

interface GetOptions {
  /** Advice to append to the error if the login is refused with a web page. */
  pageAdvice?: string
  /** Statuses that the caller interprets itself, and that do not count as a deliberate refusal. */
  expected?: readonly number[]
}

/** What `/v2/` says: the challenge to answer, that no login is needed, or neither. */
type Ping = { challenge: string } | 'open' | 'unknown'

/** Sends the requests of one login to registries, and logs in where they ask for it. */
export class Connection {
  readonly auth: SessionAuth
  readonly context: CallContext
  readonly #options: ConnectionOptions
  readonly #pings = new Map<string, Promise<Ping>>()
  /** By repository, whether each request for a manifest with an early login has got one. */
  readonly #earlyManifests = new Map<string, Promise<boolean>[]>()
  /** By repository, the callers of `whenLoggedIn`. */
  readonly #waiting = new Map<string, (() => void)[]>()

  constructor(options: ConnectionOptions, auth: SessionAuth, context: CallContext) {
    this.#options = options
    this.auth = auth
    this.context = context
  }

  get noReferrersApi(): readonly string[] | undefined {
    return this.#options.noReferrersApi
  }

  /** The same login, counted and timed by another context. */
  within(context: CallContext): Connection {
    return new Connection(this.#options, this.auth, context)
  }

  /** The names are checked again here, where they become a path: `..` would leave the repository a token is for. */
  urlOf({ host, repository: name }: Repository, path: string): URL {
    if (name.length > 255 || !/^[a-z0-9][a-z0-9._-]*(?:\/[a-z0-9][a-z0-9._-]*)*$/.test(name)) {
      const message = `${host.slice(0, 300)}: not a repository name`
      throw new AdmissionError('REGISTRY_RESPONSE_INVALID', message)
    }
    return new URL(`/v2/${name}/${path}`, this.#options.addresses.baseUrl(host))
  }

  /** Sends a request as it is, without logging in. */
  fetch(repository: Repository, request: GuardedRequest): Promise<GuardedResponse> {
    const target = targetOf(repository, request.url)
    const { host, pathname } = request.url
    // A token service and the host of a redirect are named in full, since the image does not.
    const isOwn = host === repository.host && pathname.startsWith(`/v2/${repository.repository}/`)
    const own = { target, registry: repository.host, ...(isOwn && { repository }) }
    return this.#options.fetch({ ...request, ...own }, this.context)
  }

  /** As `fetch`, and repeats the request with an anonymous token if a registry on another origin asks for one. */
  async fetchFollowing(
    repository: Repository,
    request: GuardedRequest,
  ): Promise<RedirectedResponse> {
    const response = await this.fetch(repository, request)
    const { redirected } = this.#options
    if (response.status !== 401 || !redirected || !this.#isElsewhere(repository, response))
      return response
    const hasLogin = (await this.auth.credential(repository)) !== undefined
    return redirected.repeat(request, response, { fetch: this.fetch.bind(this), hasLogin })
  }

  #isElsewhere({ host }: Repository, { url }: GuardedResponse): boolean {
    return url.origin !== this.#options.addresses.baseUrl(host).origin
  }

  /**
   * Throws `REGISTRY_REFUSED` if the registry withholds the content on purpose, and otherwise
   * `REGISTRY_UNAUTHORIZED` for a final 401 or 403.
   */
  async get(
    repository: Repository,
    request: GuardedRequest,
    { pageAdvice = '', expected = [] }: GetOptions = {},
  ): Promise<RegistryResponse> {
    const response = await this.send(repository, request)
    if (!expected.includes(response.status) && isDeliberate(response, repository)) {
      const credential = await this.auth.credential(repository)
      const authorization = await this.auth.authorization(repository)
      throw toRefusal(repository, request, response, { credential, authorization })
    }
    if (!isRefused(response)) return response
    const said = `${response.status}${describeErrorCode(response)}${isWebPage(response) ? pageAdvice : ''}`
    const [subject, call] = [
      toSubject(repository),
      { host: request.url.host, status: response.status },
    ]
    if (!this.#isElsewhere(repository, response))
      throw AdmissionError.answered(subject, 'REGISTRY_UNAUTHORIZED', said, call)
    const detail = `no login follows its redirect to ${response.url.host}, which answered ${said}`
    throw AdmissionError.about(subject, 'REGISTRY_UNAUTHORIZED', detail, call)
  }

  /** Sends a request, and logs in if it is refused. */
  send(repository: Repository, request: GuardedRequest): Promise<RegistryResponse> {
    const send = () =>
      this.#sendOrDropGuess(repository, request).catch(async (thrown: unknown) => {
        throw await adviseLogin(thrown, repository, this.auth)
      })
    return this.#followRotation(repository, send, isRefused)
  }

  /** Logs in as `/v2/` says, for a registry that has not asked for a login elsewhere. */
  async logIn(repository: Repository): Promise<void> {
    const logIn = () => this.#logInByPing(repository, undefined)
    await this.#followRotation(repository, logIn, () => false)
  }

  /** See `RegistrySession.whenLoggedIn`. */
  whenLoggedIn(repository: Repository): Promise<void> {
    const key = formatRepository(repository)
    return new Promise((resolve) =>
      this.#waiting.set(key, [...(this.#waiting.get(key) ?? []), resolve]),
    )
  }

  /** True if the registry says that it needs no login. */
  async isOpen(repository: Repository): Promise<boolean> {
    return (await this.#ping(repository)) === 'open'
  }

  /** Runs a refused call once more if the credential has been rotated meanwhile. */
  async #followRotation<T>(
    repository: Repository,
    call: () => Promise<T>,
    wasRefused: (result: T) => boolean,
  ): Promise<T> {
    try {
      const result = await call()
      if (!wasRefused(result) || !(await this.auth.followRotation(repository))) return result
    } catch (thrown) {
      if (!isRefusal(thrown) || !(await this.auth.followRotation(repository))) throw thrown
    }
    return call()
  }

  /**
   * Sends a request. If it gets a 429 or 5xx with a login that the repository never asked for, it
   * is sent again without that login: the account may be over its quota, or the login service down,
   * while anonymous access works.
   */
  async #sendOrDropGuess(repository: Repository, request: GuardedRequest) {
    try {
      return await this.#send(repository, request)
    } catch (thrown) {
      const status = (thrown instanceof AdmissionError && thrown.status) || 0
      if ((status !== 429 && status < 500) || !(await this.auth.dropGuess(repository))) throw thrown
      return this.#send(repository, request)
    }
  }

  async #send(repository: Repository, request: GuardedRequest): Promise<RegistryResponse> {
    const { auth } = this
    const mayHaveHeader = auth.mayHaveHeader(repository)
    let authorization = mayHaveHeader ? await auth.authorization(repository) : undefined
    const early =
      mayHaveHeader && !authorization ? await this.#sendEarly(repository, request) : undefined
    if (early?.isAccepted) return early.response
    // The credential may come from a cloud. No response counts if it cannot be had.
    const sending = startEarly(this.#attempt(repository, request, authorization))
    await auth.credential(repository)
    let response = await sending
    let answered: string | undefined
    // A second login is for a registry that names the scope it needs only once it sees a token.
    for (let logins = 0; logins < 2; logins++) {
      // A refusal from another origin, after a redirect, is not the registry's.
      if (!isRefused(response) || response.url.origin !== request.url.origin) break
      const challenge = response.status === 401 ? response.headers.get('www-authenticate') : null
      const scopes = listScopes(parseChallenges(challenge ?? '')).join(' ')
      if (logins > 0 && (scopes === '' || scopes === answered)) break
      answered = scopes
      if (challenge) authorization = await this.auth.renew(repository, authorization, challenge)
      // A HEAD is followed by a GET, which may bring a challenge.
      else if (request.head || (response.status === 403 && !response.isAnonymous)) break
      else authorization = await this.#logInByPing(repository, authorization)
      if (authorization === undefined) break
      const isSent = authorization === early?.header
      response = isSent ? early.response : await this.#attempt(repository, request, authorization)
    }
    return response
  }

  /**
   * Saves the request that would only bring the known challenge. A token from the wrong service may
   * be told that nothing is there, so a response counts only if the token has been shown a manifest
   * of the repository. Otherwise the registry is asked what it wants.
   */
  async #sendEarly(repository: Repository, request: GuardedRequest) {
    const login = await this.auth.logInEarly(repository)
    if (login === undefined) return undefined
    const key = `${formatRepository(repository)} ${login.header}`
    const manifests = this.#earlyManifests.get(key) ?? []
    this.#earlyManifests.set(key, manifests)
    const sending = this.#attempt(repository, request, login.header)
    if (request.accept === ACCEPT_MANIFESTS) manifests.push(sending.then(isManifest, () => false))
    const response = await sending
    let isAccepted = request.accept === ACCEPT_MANIFESTS && isManifest(response)
    if (!isRefused(response)) for (const isShown of manifests) isAccepted ||= await isShown
    if (isAccepted) login.keep()
    return { header: login.header, response, isAccepted }
  }

  async #attempt(
    repository: Repository,
    request: GuardedRequest,
    authorization: string | undefined,
  ): Promise<RegistryResponse> {
    if (authorization !== undefined || this.auth.known.needsNoLogin(repository.host))
      for (const resolve of this.#waiting.get(formatRepository(repository))?.splice(0) ?? [])
        resolve()
    const answer = await this.fetchFollowing(repository, { ...request, authorization })
    if (authorization === undefined && request.accept === ACCEPT_MANIFESTS && isManifest(answer))
      this.auth.known.note(repository.host, 'no-login')
    const isElsewhere = answer.url.origin !== request.url.origin
    return { ...answer, isAnonymous: authorization === undefined || isElsewhere }
  }

  /** As cosign does, it offers its credential unasked if `/v2/` names no scheme. */
  async #logInByPing(repository: Repository, refused: string | undefined) {
    const ping = await this.#ping(repository)
    if (ping === 'unknown') return undefined
    // A scope at `/v2/` is about no repository. GHCR names an example, and refuses a token for it.
    if (ping !== 'open' && ping.challenge !== '')
      return this.auth.renew(repository, refused, ping.challenge, { ignoresScope: true })
    const { kind = 'identity' } = (await this.auth.credential(repository)) ?? {}
    if (kind === 'identity') return undefined
    return this.auth.renew(repository, refused, kind === 'basic' ? 'Basic' : 'Bearer')
  }

  #ping(repository: Repository): Promise<Ping> {
    const url = new URL('/v2/', this.#options.addresses.baseUrl(repository.host))
    const request = { url, maxBytes: MAX_ERROR_BYTES, isCut: true, about: repository.repository }
    const key = formatRepository(repository)
    const ping =
      this.#pings.get(key) ??
      this.fetch(repository, request).then((response): Ping => {
        if (response.status === 200) return isWebPage(response) ? 'unknown' : 'open'
        const isChallenge = response.status === 401 && response.url.origin === url.origin
        return isChallenge
          ? { challenge: response.headers.get('www-authenticate') ?? '' }
          : 'unknown'
      })
    this.#pings.set(key, ping)
    return ping
  }
}

function isRefused({ status }: GuardedResponse): boolean {
  return status === 401 || status === 403
}

/** A registry may forward to another host, which is tracked separately for each registry. */
function targetOf(repository: Repository, url: URL): BreakerTarget {
  const name = url.host === repository.host ? repository.repository : formatRepository(repository)
  return { service: url.host, repository: name, pingUrl: new URL('/v2/', url) }
}
