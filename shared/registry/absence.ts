import type { AdmissionError, ErrorSubject } from '../errors.ts'
import type { GuardedResponse } from '../http/fetch.ts'
import { getOwn, type JsonObject } from '../json.ts'
import { MAX_ERROR_BYTES } from '../limits/registry.ts'
import type { Connection } from './connection.ts'
import { describeErrorCode, readError, UnprovenAbsence } from './errors.ts'
import { brokenResponse, describeBody } from './intact.ts'
import { isRefusal } from './login.ts'
import { getMediaType } from './manifest.ts'
import { formatRepository, type Repository, toSubject } from './types.ts'

// A list of blocked images admits what has no signature, so "nothing is there" needs evidence: the
// registry itself has said so, to a login that is meant for the repository. This file decides that,
// and `redirected.ts` for a registry behind a redirect. Whatever does not pass it is an error, and so inconclusive.

/** What one look at a repository gave. */
export interface Look<T> {
  value: T
  /** Set if it showed nothing. */
  nothing?: {
    /** True if it was asked for without an `Authorization` header. */
    isAnonymous: boolean
    /** Set if the answer is not the registry's own. */
    error: AdmissionError | undefined
  }
}

/**
 * The codes that mean "not there": the specification's, Harbor's, Quay's for a deleted tag, and the
 * plain status that Artifactory and Red Hat's registries give.
 */
const ABSENT = /^(?:(?:MANIFEST|NAME|BLOB)_UNKNOWN|NOT_FOUND|TAG_EXPIRED|404)$/

/** Distribution and olareg also answer 404 for a manifest that is there, if a proxy drops `Accept`. */
const NOT_ACCEPTED = /accept header does not support|requested media type not found/i

/** The error for a 404, unless the registry itself says by it that the content is not there. */
export function checkNotFound(
  response: GuardedResponse,
  what: ErrorSubject | string,
): AdmissionError | undefined {
  const error = readError(response)
  // The specification makes the body optional.
  if (error === undefined)
    return response.body.length === 0 && hasApiHeader(response)
      ? undefined
      : foreign(response, what)
  const code = getOwn(error, 'code') ?? getOwn(error, 'status')
  const isRefusedType = NOT_ACCEPTED.test(String(getOwn(error, 'message')) + getDetail(error))
  if (ABSENT.test(String(code)) && !isRefusedType) return undefined
  const why = isRefusedType
    ? 'because it did not get the Accept header; let the proxy in front of it pass that header on'
    : 'which does not prove that the content is missing'
  const said = `404${describeErrorCode(response)}, ${why}`
  return UnprovenAbsence.answered(what, 'REGISTRY_UNREACHABLE', said, { status: response.status })
}

/**
 * Decides whether a response without a list of referrers means that the registry has no referrers
 * API. A proxy that cannot reach its registry also answers 200, 400 or 404, so a web page is an
 * error. A bare status could come from either, and is unconfirmed until it is repeated after the
 * registry itself has answered. `advice` is appended to the error's message.
 */
export function checkNoApi(
  response: GuardedResponse,
  what: ErrorSubject,
  advice: string,
): { error?: AdmissionError; isUnconfirmed?: boolean } {
  const { status, body, headers } = response
  const fail = ({ code, message, repository, detail }: AdmissionError) => ({
    error: new UnprovenAbsence(code, message + advice, {
      status,
      repository,
      detail: detail + advice,
    }),
  })
  if (status === 200) return fail(brokenResponse(response, what, 'list'))
  if (status > 404 || readError(response) !== undefined) return {}
  const type = getMediaType(headers.get('content-type'))
  const isBare = type === 'text/plain' || (body.length === 0 && type !== 'text/html')
  return isBare ? { isUnconfirmed: !hasApiHeader(response) } : fail(foreign(response, what))
}

/** Decides for one login in one request whether a repository really lacks what it did not show. */
export class AbsenceCheck {
  readonly #connection: Connection
  readonly #isMirror: boolean
  /** The repositories that have shown something. */
  readonly #shown = new Set<string>()
  readonly #underWay = new Map<Promise<unknown>, string>()
  readonly #tagLists = new Map<string, Promise<boolean>>()

  constructor(connection: Connection, isMirror: boolean) {
    this.#connection = connection
    this.#isMirror = isMirror
  }

  /** Notes that this login can read the repository. */
  noteShown(repository: Repository): void {
    this.#shown.add(formatRepository(repository))
  }

  /**
   * The value of `look`, which is empty only on evidence. Throws the look's own error for an answer
   * that is not the registry's, and `REGISTRY_UNAUTHORIZED` if the repository may be hidden.
   */
  async find<T>(repository: Repository, look: () => Promise<Look<T>>): Promise<T> {
    let found = await this.#track(repository, look)
    if (found.nothing?.isAnonymous && (await this.#logIn(repository)))
      found = await this.#track(repository, look)
    const { value, nothing } = found
    if (nothing === undefined) return value
    if (nothing.error !== undefined) throw nothing.error
    if (await this.#isMeant(repository, nothing.isAnonymous)) return value
    const detail =
      'the repository does not exist, or is hidden from this login; check its name, push something to it, or configure a login that may read it'
    throw UnprovenAbsence.about(toSubject(repository), 'REGISTRY_UNAUTHORIZED', detail)
  }

  /**
   * Some registries answer a stranger with 404 instead of a challenge. True if there is now an
   * `Authorization` header to look again with, which may hold an anonymous token.
   */
  async #logIn(repository: Repository): Promise<boolean> {
    const connection = this.#connection
    const hasHeader = async () => (await connection.auth.authorization(repository)) !== undefined
    if (await hasHeader()) return true
    if ((await connection.auth.credential(repository)) !== undefined) {
      await connection.logIn(repository)
    } else if (!this.#isMirror && !(await this.#canRead(repository))) {
      await connection.logIn(repository).catch(ignoreRefusal)
    }
    return hasHeader()
  }

  /**
   * The operator's login is meant for the repository, and so is the lack of one for a mirror, which
   * never decides alone. Anybody else, a Pod's pull secret too, must be able to read the repository,
   * unless the registry needs no login at all.
   */
  async #isMeant(repository: Repository, isAnonymous: boolean): Promise<boolean> {
    const connection = this.#connection
    const credential = await connection.auth.credential(repository)
    const isChosen = credential ? credential.owner === undefined && !isAnonymous : this.#isMirror
    if (isChosen || (await this.#canRead(repository))) return true
    return isAnonymous && connection.isOpen(repository)
  }

  /** It waits for the looks that are under way, since one that finds something saves a request. */
  async #canRead(repository: Repository): Promise<boolean> {
    const name = formatRepository(repository)
    const others = [...this.#underWay].flatMap(([look, at]) => (at === name ? look : []))
    if (!this.#shown.has(name)) await Promise.allSettled(others)
    if (this.#shown.has(name)) return true
    const key = `${name} ${await this.#connection.auth.authorization(repository)}`
    const isListed = this.#tagLists.get(key) ?? this.#canListTags(repository)
    this.#tagLists.set(key, isListed)
    return isListed
  }

  async #canListTags(repository: Repository): Promise<boolean> {
    const url = this.#connection.urlOf(repository, 'tags/list?n=1')
    // Some registries ignore `n`, and send megabytes.
    const request = { url, maxBytes: MAX_ERROR_BYTES, isCut: true }
    const response = await this.#connection.send(repository, request).catch(ignoreRefusal)
    const start = new TextDecoder().decode(response?.body)
    const isList = response?.status === 200 && /^\s*\{\s*"(?:name|tags|child)"/.test(start)
    if (isList) this.noteShown(repository)
    return isList
  }

  async #track<T>(repository: Repository, look: () => Promise<Look<T>>): Promise<Look<T>> {
    const looking = look().then((found) => {
      if (found.nothing === undefined) this.noteShown(repository)
      return found
    })
    this.#underWay.set(looking, formatRepository(repository))
    return looking.finally(() => this.#underWay.delete(looking))
  }
}

function ignoreRefusal(thrown: unknown): undefined {
  if (isRefusal(thrown)) return undefined
  throw thrown
}

function getDetail(error: JsonObject): string {
  const detail = getOwn(error, 'detail')
  return typeof detail === 'string' ? detail : ''
}

function hasApiHeader({ headers }: GuardedResponse): boolean {
  return headers.get('docker-distribution-api-version') !== null
}

function foreign(response: GuardedResponse, what: ErrorSubject | string): AdmissionError {
  const said = `${response.status} with ${describeBody(response)}, which is not a registry's answer; check the proxy in front of it`
  return UnprovenAbsence.answered(what, 'REGISTRY_UNREACHABLE', said, { status: response.status })
}
