import type { Agent, ClientRequest, RequestOptions } from 'node:http'
import type { Duplex } from 'node:stream'
import type { ConnectionOptions } from 'node:tls'
import { Cache } from '#shared/cache.ts'
import { AdmissionError } from '#shared/errors.ts'
import { unbracket } from '#shared/ip.ts'
import { IDLE_CONNECTION_MS } from '#shared/limits/registry.ts'
import type { FetchInit, FetchPort, FetchResponse } from '#shared/ports.ts'
import type { EnvVars } from '../variables.ts'
import { ReceivedBody } from './body.ts'
import { getRawHeader } from './headers.ts'
import type { ProxiedRequest, ProxyRouter } from './proxy.ts'

export interface NodeResponse extends FetchResponse {
  /** Names and values in turn. */
  readonly rawHeaders: readonly string[]
}

type Trust = Pick<ConnectionOptions, 'ca' | 'secureContext'>

/** The kept-alive connections of one scheme and one set of CAs. */
class Connections {
  readonly #agent: Agent
  readonly #request: (options: RequestOptions) => ClientRequest
  readonly #now: () => number
  readonly #idleSince = new WeakMap<Duplex, number>()
  /** The connections that `checkPrivate` has let through. */
  readonly #private = new WeakSet<Duplex>()

  constructor(isTls: boolean, trust: Trust, router: ProxyRouter | undefined, now: () => number) {
    // An `import` of node:http reads all its exports, and some of them load undici.
    const { Agent, request } = isTls
      ? process.getBuiltinModule('node:https')
      : process.getBuiltinModule('node:http')
    // NODE_USE_ENV_PROXY concerns Node's global agents only, so no call passes a proxy twice.
    this.#agent = new Agent({ keepAlive: true, timeout: IDLE_CONNECTION_MS, ...trust })
    router?.attach(this.#agent, isTls)
    this.#agent.on('free', (socket: Duplex) => this.#idleSince.set(socket, now()))
    this.#request = request
    this.#now = now
  }

  /**
   * Starts a request, on a connection that has been idle for less than `maxIdleMs` or on a new one.
   * That goes by the wall clock, because no timer runs while a Lambda function is frozen.
   */
  open(options: RequestOptions, maxIdleMs: number, { checkPrivate }: FetchInit): ClientRequest {
    const oldest = this.#now() - maxIdleMs
    for (const socket of this.#listIdle(options)) {
      if (maxIdleMs === 0 || (this.#idleSince.get(socket) ?? 0) <= oldest) socket.destroy()
    }
    const check =
      checkPrivate &&
      (() => {
        sent.once('response', ({ socket }) => this.#private.add(socket))
        return checkPrivate()
      })
    options.agent = this.#agent
    options.lookup = (name, wanted, callback) =>
      import('./lookup.ts').then(
        ({ createLookup }) => createLookup(check)(name, wanted, callback),
        (error) => callback(error, []),
      )
    const sent: ClientRequest = this.#request(options)
    return sent
  }

  /** True if the request could get a kept connection to a private address. */
  hasPrivate(options: RequestOptions): boolean {
    return this.#listIdle(options).some((socket) => this.#private.has(socket))
  }

  #listIdle({ host, port }: RequestOptions): Duplex[] {
    return Object.entries(this.#agent.freeSockets).flatMap(([name, sockets = []]) =>
      name.startsWith(`${host}:${port}:`) ? sockets : [],
    )
  }
}

/**
 * The most CA bundles to keep connection pools for: one per cluster, registry or service with a private CA.
 */
const MAX_TRUSTED_CA_BUNDLES = 100

/**
 * Idle limit of a connection for a request that cannot be retried, milliseconds. Some servers close
 * idle connections after five seconds.
 */
export const IDLE_CONNECTION_FOR_WRITES_MS = 4000

/** Headers that control routing and framing, which callers may not set. */
const OF_THE_CONNECTION = new Set([
  'connection',
  'content-length',
  'expect',
  'host',
  'keep-alive',
  'transfer-encoding',
  'upgrade',
])

const WITHOUT_BODY = [204, 304]

interface NodeFetchOptions {
  ca?: string
  now?: () => number
  /** Has `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, which are read once. The process's when absent. */
  env?: EnvVars
  /** A kubeconfig's `proxy-url`. */
  proxyUrl?: string | undefined
  /** Adds what `fetch` has no words for, such as a client certificate. */
  amend?: (request: RequestOptions) => void
}

/**
 * A FetchPort on `node:http` and `node:https`. The global `fetch` takes longer to load than a review
 * takes, and several times the CPU for each call. This one fails as that does, with a TypeError whose
 * `cause` has the code, or with the signal's reason. It follows no redirect.
 */
export function createNodeFetch(
  options: NodeFetchOptions = {},
): (url: string, init: FetchInit) => Promise<NodeResponse> {
  const { ca, now = Date.now, env = process.env, proxyUrl, amend } = options
  const routing = loadRouter(env, proxyUrl)
  // A certificate is checked once per connection, so only calls with the same CAs may share one.
  const pools = new Cache<Connections>(MAX_TRUSTED_CA_BUNDLES)
  return async (address, init) => {
    try {
      const url = new URL(address)
      const isTls = url.protocol === 'https:'
      if (!isTls && url.protocol !== 'http:') throw new Error('not an HTTP URL')
      if (url.username !== '' || url.password !== '')
        throw new Error('the URL contains credentials')
      const router = routing && (await routing)
      const extraCa = isTls ? init.extraCa : undefined
      const extend = extraCa && (await import('./trust.ts')).createExtendedTrust
      // A call without the check leaves connections whose address nobody has looked at.
      const key = `${!init.checkPrivate}${extraCa || url.protocol}`
      let pool = pools.get(key, 0)
      if (pool === undefined) {
        // A client certificate, which `amend` may add, has to be part of a connection's own context.
        const trust =
          extraCa && extend
            ? { secureContext: extend(extraCa) }
            : isTls && !amend
              ? createSharedTrust(ca)
              : { ca }
        pool = new Connections(isTls, trust, router, now)
        pools.set(key, pool, Number.POSITIVE_INFINITY)
      }
      const request = toRequestOptions(url, init)
      amend?.(request)
      if (router) request.proxySignal = init.signal
      const checkStatus = isTls ? undefined : router?.forward(request)
      const canRepeat = request.method === 'GET' || request.method === 'HEAD'
      const usualIdleMs = canRepeat ? IDLE_CONNECTION_MS : IDLE_CONNECTION_FOR_WRITES_MS
      const maxIdleMs = init.needsNewConnection ? 0 : usualIdleMs
      // A kept connection needs no lookup, and may have been let through for another registry.
      if (init.checkPrivate && pool.hasPrivate(request)) await init.checkPrivate()
      const response = await exchange(pool, request, init, maxIdleMs, canRepeat)
      const refusal = checkStatus?.(response.status)
      if (refusal === undefined) return response
      await response.body?.cancel()
      throw refusal
    } catch (cause) {
      if (cause instanceof AdmissionError) throw cause
      throw init.signal?.aborted ? init.signal.reason : new TypeError('fetch failed', { cause })
    }
  }
}

/** Otherwise Node makes a new TLS context for each connection. */
function createSharedTrust(ca: string | undefined): Trust {
  return { secureContext: process.getBuiltinModule('node:tls').createSecureContext({ ca }) }
}

/** Undefined without a proxy, whose code is then never loaded. */
function loadRouter(env: EnvVars, proxyUrl: string | undefined): Promise<ProxyRouter> | undefined {
  const named = proxyUrl || env.HTTPS_PROXY || env.https_proxy || env.HTTP_PROXY || env.http_proxy
  if (!named) return undefined
  const settings = { ...env }
  return import('./proxy.ts').then(({ ProxyRouter }) => new ProxyRouter(settings, proxyUrl))
}

const trusting = new Cache<FetchPort>(MAX_TRUSTED_CA_BUNDLES)

/** The fetch of a PEM bundle. It is kept, so that the next call finds its connections. */
export function fetchTrusting(ca: string): FetchPort {
  const fetch = trusting.get(ca, 0) ?? createNodeFetch({ ca })
  trusting.set(ca, fetch, Number.POSITIVE_INFINITY)
  return fetch
}

function toRequestOptions(
  url: URL,
  { method = 'GET', headers: given, body }: FetchInit,
): ProxiedRequest {
  const headers: Record<string, string> = { accept: '*/*', 'user-agent': 'countersign' }
  if (typeof body === 'string') headers['content-type'] = 'text/plain;charset=UTF-8'
  for (const [written, value] of Object.entries(given ?? {})) {
    const name = written.toLowerCase()
    if (!OF_THE_CONNECTION.has(name)) headers[name] = value.trim()
  }
  // A part of a compressed body cannot be unpacked.
  headers['accept-encoding'] ??= headers.range === undefined ? 'gzip' : 'identity'
  if (body !== undefined) headers['content-length'] = String(Buffer.byteLength(body))
  const { hostname, port, protocol } = url
  return {
    method,
    protocol,
    host: unbracket(hostname),
    port: port || (protocol === 'http:' ? 80 : 443),
    path: url.pathname + url.search,
    headers,
  }
}

/** With `canRepeat`, a kept connection that turns out to be dead is replaced by a new one, once. */
function exchange(
  connections: Connections,
  request: RequestOptions,
  init: FetchInit,
  maxIdleMs: number,
  canRepeat: boolean,
): Promise<NodeResponse> {
  return new Promise((resolve, reject) => {
    const { signal } = init
    signal?.throwIfAborted()
    const sent = connections.open(request, maxIdleMs, init)
    const accepted = String(sent.getHeader('accept-encoding'))
    let isSettled = false
    let body: ReceivedBody | null = null
    const abort = () => {
      isSettled = true
      reject(signal?.reason)
      if (body === null) sent.destroy()
      else body.stop({ error: signal?.reason })
    }
    signal?.addEventListener('abort', abort)
    sent.on('error', (cause: NodeJS.ErrnoException) => {
      if (isSettled) return body?.disconnected(cause)
      isSettled = true
      const isDead = sent.reusedSocket && cause.code?.startsWith('HPE_') !== true
      if (isDead && canRepeat) resolve(exchange(connections, request, init, 0, false))
      else reject(cause)
    })
    sent.on('close', () => {
      signal?.removeEventListener('abort', abort)
      // Node reports no error when a server switches protocols unasked.
      if (!isSettled) reject(new Error('connection closed without a response'))
    })
    sent.on('response', (received) => {
      isSettled = true
      const status = received.statusCode ?? 0
      const headers = { get: (name: string) => getRawHeader(received.rawHeaders, name) ?? null }
      try {
        if (request.method === 'HEAD' || WITHOUT_BODY.includes(status)) received.resume()
        else body = new ReceivedBody(received, headers.get('content-encoding'), accepted)
        resolve({ status, headers, body, rawHeaders: received.rawHeaders })
      } catch (thrown) {
        sent.destroy()
        reject(thrown)
      }
    })
    sent.end(init.body)
  })
}
