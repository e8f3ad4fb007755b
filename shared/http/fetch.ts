import type { Bytes } from '../bytes.ts'
import { AdmissionError, type CallName, type ErrorSubject } from '../errors.ts'
import {
  MAX_ERROR_BYTES,
  MAX_REDIRECTS,
  MAX_TRIES,
  PING_TIMEOUT_MS,
  REGISTRY_RETRY_DELAY_MS,
} from '../limits/registry.ts'
import type { FetchHeaders, FetchInit, FetchPort, FetchResponse } from '../ports.ts'
import { wait, withTimeout } from '../timeout.ts'
import type { AddressPolicy } from './address.ts'
import { PLAIN_HTTP_ADVICE } from './address.ts'
import { discard, readResponseBody, readStart } from './body.ts'
import type { BreakerTarget, CallContext } from './context.ts'
import { type CallCodes, describeNetworkCode, readNetworkError } from './errors.ts'

export interface GuardedRequest {
  url: URL
  /** The start of its error messages. Defaults to the method, host and path. */
  what?: string
  /** The repository whose content is at `url`, for its errors. */
  repository?: ErrorSubject['repository']
  /** Makes the request a POST, of a form or of a body with headers. It is never redirected. */
  post?: URLSearchParams | { headers: Readonly<Record<string, string>>; body: string }
  /** Makes the request a HEAD. Some front ends fail on those alone, so its retry is a GET. */
  head?: boolean
  accept?: string
  /** Goes to the origin of `url` only. */
  authorization?: string | undefined
  /**
   * Extra headers of a GET. They follow redirects, so the caller's address policy must restrict
   * those.
   */
  headers?: Readonly<Record<string, string>>
  /** Limit for a 2xx body. Other bodies are truncated at `MAX_ERROR_BYTES`. */
  maxBytes: number
  /** A longer 2xx body is cut off at `maxBytes`, instead of refused. */
  isCut?: boolean
  /** See `FetchInit`. */
  about?: string
  /** A redirect to another origin is returned, with `leavesTo`, instead of followed. */
  staysOnOrigin?: boolean
  /** For a call that the review can do without: one try, and at most this many milliseconds. */
  onceWithinMs?: number
  /**
   * Puts the call under the context's circuit breaker. Only for calls that fail closed: under
   * `softfail` an unreachable revocation service admits the image.
   */
  target?: BreakerTarget
  /** The registry for which the call is made, whose private CA then holds at every hop. */
  registry?: string | undefined
}

export interface GuardedResponse {
  /** The final URL, after redirects. */
  url: URL
  status: number
  headers: FetchHeaders
  body: Bytes
  /** The target of a redirect that was not followed. It has not passed the address policy. */
  leavesTo?: URL
}

/**
 * The response to a request: 2xx with its whole body, or any other status but 429 and 5xx with the
 * start of its body. Throws one of its `codes` or `DEADLINE_EXCEEDED` (the signal), with `host` and
 * a `status` or `reason`, or what the address policy or the context throws.
 */
export type GuardedFetch = (
  request: GuardedRequest,
  context: CallContext,
) => Promise<GuardedResponse>

/** The PEM certificates to trust at a URL, in a call that is made for a registry or for none. */
export type CaFinder = (url: URL, registry: string | undefined) => string | undefined

/** Throws unless a URL may be at a private address, in a call that is made for a registry or for none. */
export type PrivateCheck = (url: URL, registry: string | undefined) => Promise<void>

export interface GuardedFetchOptions {
  fetch: FetchPort
  now: () => number
  /** In [0, 1), for jitter. */
  random: () => number
  codes: CallCodes
  addresses: AddressPolicy
  findCa?: CaFinder | undefined
  /** Without it, a public name may resolve to any address. */
  checkPrivate?: PrivateCheck | undefined
  /** Tries of a call, the first included; `MAX_TRIES` when absent. */
  tries?: number
  /** Timeout of the whole call, including redirects, body, retry and backoff. */
  callTimeoutMs: number
}

/** A response or a retryable failure; `waitMs` is from `Retry-After`. */
type Attempt = { response: GuardedResponse } | { error: AdmissionError; waitMs: number | undefined }

/**
 * A fetch for addresses, redirects and bodies that an attacker may have written. Every hop is
 * checked against the address policy, credentials stay on their origin, bytes and time are bounded,
 * and only throttling, 5xx and broken connections are tried again, once, where that fits into the
 * time of the call and the port's `mayRetry` allows it.
 */
export function createGuardedFetch(usual: GuardedFetchOptions): GuardedFetch {
  return (request, context) =>
    context.limit(() => {
      const options = optionsFor(request, usual)
      const name = nameOf(request, options)
      const run = () =>
        withTimeout(
          context.signal,
          options.callTimeoutMs + (context.extraMs ?? 0),
          name,
          (signal) => attemptAll(request, { ...context, signal }, options),
        )
      const { target, onceWithinMs } = request
      const { breaker, signal } = context
      // A call that is given less time than usual must not cut anything off.
      if (breaker === undefined || target === undefined || onceWithinMs !== undefined) return run()
      const ping = () => pingOnce(target.pingUrl, request.registry, context, options)
      return breaker.guard({ target, name, run, ping, signal })
    })
}

/** Pings without credentials and accepts any status. It uses its caller's connection slot. */
function pingOnce(
  url: URL,
  registry: string | undefined,
  context: CallContext,
  options: GuardedFetchOptions,
): Promise<void> {
  const request = { url, maxBytes: 0 }
  return withTimeout(context.signal, PING_TIMEOUT_MS, nameOf(request, options), async (signal) => {
    options.addresses.check(url)
    discard(await send(url, registry, initOf(request, undefined, signal), options))
  })
}

function optionsFor(request: GuardedRequest, usual: GuardedFetchOptions): GuardedFetchOptions {
  if (request.onceWithinMs === undefined) return usual
  const callTimeoutMs = Math.min(request.onceWithinMs, usual.callTimeoutMs)
  return { ...usual, tries: 1, callTimeoutMs }
}

async function attemptAll(
  first: GuardedRequest,
  context: CallContext,
  options: GuardedFetchOptions,
): Promise<GuardedResponse> {
  let request = first
  const endsAt = options.now() + options.callTimeoutMs
  for (let attempt = 1; ; attempt++) {
    const result = await tryOnce(request, context, options)
    if ('response' in result) return result.response
    const waitMs = (result.waitMs ?? 0) + options.random() * REGISTRY_RETRY_DELAY_MS
    const isLast = attempt === (options.tries ?? context.tries ?? MAX_TRIES)
    if (isLast || options.now() + waitMs >= endsAt) throw result.error
    if (result.error.status !== 429) request = { ...request, head: false }
    await wait(waitMs, context.signal)
  }
}

async function tryOnce(
  request: GuardedRequest,
  context: CallContext,
  options: GuardedFetchOptions,
): Promise<Attempt> {
  const name = nameOf(request, options)
  const { code, host } = name
  try {
    const response = await followRedirects(request, context, options, name)
    const { status } = response
    // 501 is final: it says that a call is not implemented, as old registries do of referrers.
    if ((status < 500 && status !== 429) || status === 501) return { response }
    const error = AdmissionError.answered(
      name,
      status === 429 ? options.codes.throttled : code,
      String(status),
      { host, status },
    )
    if (options.fetch.mayRetry?.(response.url.href) === false) throw error
    return { error, waitMs: retryAfter(response.headers, options.now()) }
  } catch (cause) {
    if (cause instanceof AdmissionError || context.signal.aborted) throw cause
    const networkCode = readNetworkError(cause).code
    const mayLackTls = code === 'REGISTRY_UNREACHABLE' && networkCode === 'EPROTO'
    const advice = mayLackTls ? `; ${PLAIN_HTTP_ADVICE}` : ''
    const detail = `connection failed${describeNetworkCode(cause)}${advice}`
    const error = AdmissionError.about(name, code, detail, {
      cause,
      host,
      reason: 'connection-failed',
      networkCode,
    })
    return { error, waitMs: undefined }
  }
}

async function followRedirects(
  request: GuardedRequest,
  context: CallContext,
  options: GuardedFetchOptions,
  name: CallName,
): Promise<GuardedResponse> {
  let { url, authorization } = request
  for (let redirects = 0; ; redirects++) {
    options.addresses.check(url)
    context.onRequest()
    const init = initOf(request, authorization, context.signal)
    const response = await send(url, request.registry, init, options)
    if (request.target !== undefined) context.breaker?.heard(request.target)
    const location = getRedirect(response)
    const { status, headers } = response
    if (location === undefined) {
      const isContent = status >= 200 && status < 300 && !request.head
      const body =
        isContent && !request.isCut
          ? await readResponseBody(response, request.maxBytes, context, {
              ...name,
              code: options.codes.tooLarge,
            })
          : await readStart(response, isContent ? request.maxBytes : MAX_ERROR_BYTES, context)
      return { url, status, headers, body }
    }
    discard(response)
    if (redirects === MAX_REDIRECTS)
      throw badRedirect(name, status, `more than ${MAX_REDIRECTS} redirects`)
    // The body may hold a token or a signed assertion, and token services do not redirect.
    if (request.post !== undefined)
      throw badRedirect(name, status, 'the token request was redirected, which is not allowed')
    if (location === '' || !URL.canParse(location, url.href)) {
      throw badRedirect(name, status, 'redirects to an invalid URL')
    }
    const next = new URL(location, url)
    if (next.origin !== url.origin && request.staysOnOrigin) {
      return { url, status, headers, body: new Uint8Array(), leavesTo: next }
    }
    // Once dropped it stays dropped, also when a later hop comes back.
    if (next.origin !== url.origin) authorization = undefined
    url = next
  }
}

function send(
  url: URL,
  registry: string | undefined,
  init: FetchInit,
  { fetch, findCa, checkPrivate }: GuardedFetchOptions,
): Promise<FetchResponse> {
  const extraCa = findCa?.(url, registry)
  if (extraCa) init.extraCa = extraCa
  if (checkPrivate) init.checkPrivate = () => checkPrivate(url, registry)
  return fetch(url.href, init)
}

function initOf(
  request: GuardedRequest,
  authorization: string | undefined,
  signal: AbortSignal,
): FetchInit {
  const headers: Record<string, string> = { ...request.headers, 'user-agent': 'countersign' }
  if (request.accept !== undefined) headers.accept = request.accept
  if (authorization !== undefined) headers.authorization = authorization
  // Otherwise `Content-Length` may be that of a compressed body.
  if (request.head) headers['accept-encoding'] = 'identity'
  const init: FetchInit = { method: methodOf(request), headers, redirect: 'manual', signal }
  const { post, about } = request
  if (post === undefined) return about === undefined ? init : { ...init, about }
  const isForm = post instanceof URLSearchParams
  const own = isForm ? { 'content-type': 'application/x-www-form-urlencoded' } : post.headers
  const body = isForm ? post.toString() : post.body
  return { ...init, headers: { ...headers, ...own }, body }
}

function methodOf({ post, head }: GuardedRequest): string {
  if (post !== undefined) return 'POST'
  return head ? 'HEAD' : 'GET'
}

/** The `Location` of a redirect, empty if it has none; undefined for other responses. */
export function getRedirect(response: FetchResponse): string | undefined {
  const redirects = [301, 302, 303, 307, 308].includes(response.status)
  return redirects ? (response.headers.get('location') ?? '') : undefined
}

/** `Retry-After` in milliseconds from now, or undefined. Both forms: seconds and a date. */
export function retryAfter(headers: FetchHeaders, now: number): number | undefined {
  const text = headers.get('retry-after') ?? ''
  const ms = /^\d{1,9}$/.test(text) ? Number(text) * 1000 : Date.parse(text) - now
  return Number.isNaN(ms) ? undefined : Math.max(0, ms)
}

/** Method, host and path. Never the query, where storage services keep their signatures. */
function nameOf(request: GuardedRequest, { codes }: GuardedFetchOptions): CallName {
  const { host, pathname } = request.url
  const { what = `${methodOf(request)} ${host}${pathname}`.slice(0, 500) } = request
  return { what, code: codes.unreachable, host, repository: request.repository }
}

function badRedirect(name: CallName, status: number, why: string): AdmissionError {
  return AdmissionError.about(name, name.code, why, { host: name.host, status, reason: 'redirect' })
}
