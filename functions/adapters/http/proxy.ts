import { once } from 'node:events'
import type { Agent, RequestOptions } from 'node:http'
import { connect, isIP, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { readNetworkError } from '#shared/http/errors.ts'
import type { EnvVars } from '../variables.ts'
import { createLookup } from './lookup.ts'
import {
  createProxyFinder,
  type Destination,
  formatAddress,
  ProxyError,
  type ProxyFinder,
  type ProxyServer,
  parseProxy,
} from './proxy-settings.ts'

/**
 * Time for a proxy to accept a TCP connection, milliseconds. It is below the shortest timeout of a
 * call, so that a firewall that drops packets is reported as the proxy's failure.
 */
const PROXY_CONNECT_MS = 1250

/** A request's `signal` does not reach its agent, so this one ends the wait for the proxy. */
export interface ProxiedRequest extends RequestOptions {
  proxySignal?: AbortSignal | undefined
}

/** Sends the connections and requests of Node's HTTP clients through a proxy, where one applies. */
export class ProxyRouter {
  readonly #find: ProxyFinder

  /** A kubeconfig's `proxy-url` takes the place of the variables, for every host. */
  constructor(env: EnvVars, proxyUrl?: string) {
    this.#find = proxyUrl ? () => parseProxy(proxyUrl, 'proxy-url') : createProxyFinder(env)
  }

  /** Changes how the agent opens connections. Its TLS settings still apply, to the server alone. */
  attach<Routed extends Agent>(agent: Routed, isTls = true): Routed {
    // Node's types lack this documented method.
    const { createConnection } = agent as unknown as { createConnection(options: object): Duplex }
    const open = async (options: ProxiedRequest): Promise<Duplex> => {
      const destination = getDestination(options, isTls)
      const proxy = this.#find(destination)
      if (proxy === undefined) return createConnection.call(agent, options)
      const socket = await openConnection(proxy, destination, options.proxySignal)
      if (!isTls) return socket
      return finishHandshake(
        createConnection.call(agent, { ...options, socket }),
        options.proxySignal,
      )
    }
    return Object.assign(agent, {
      createConnection(options: ProxiedRequest, done: (error: unknown, socket?: Duplex) => void) {
        open(options).then((socket) => done(null, socket), done)
      },
    })
  }

  /**
   * Addresses a plain HTTP request to its proxy, if it has one: most proxies open tunnels to port
   * 443 only. Returns a function that finds the proxy's failure in a response's status.
   */
  forward(request: RequestOptions): ((status: number) => ProxyError | undefined) | undefined {
    const destination = getDestination(request, false)
    const proxy = this.#find(destination)
    if (proxy === undefined || isSocks(proxy)) return undefined
    request.path = `http://${formatAddress(destination).replace(/:80$/, '')}${request.path}`
    request.headers = { ...request.headers, ...getLoginHeader(proxy) }
    return (status) => {
      if (status === 407) return refusal(proxy, destination, status)
      // Without TLS, nothing tells the proxy's refusal from the server's.
      if (status !== 403 && status !== 502 && status !== 504) return undefined
      return new ProxyError(`${nameOf(proxy)} or the server behind it answered ${status}`)
    }
  }
}

/**
 * A connection on which to speak with the destination: a tunnel, or for plain HTTP the one to the
 * proxy. Throws ProxyError, or the signal's reason.
 */
export async function openConnection(
  proxy: ProxyServer,
  destination: Destination,
  signal: AbortSignal | undefined,
): Promise<Duplex> {
  signal?.throwIfAborted()
  try {
    if (isSocks(proxy)) {
      const { openSocksTunnel } = await import('./socks.ts')
      return await openSocksTunnel(proxy, destination, signal)
    }
    const socket = dial(proxy)
    const abort = () => socket.destroy(new Error('aborted'))
    signal?.addEventListener('abort', abort)
    try {
      await new Promise((resolve, reject) => {
        socket.on('error', reject)
        socket.once(proxy.protocol === 'https:' ? 'secureConnect' : 'connect', resolve)
      })
      if (destination.isTls) await requestTunnel(socket, proxy, destination)
      return socket
    } catch (thrown) {
      socket.destroy()
      throw thrown
    } finally {
      signal?.removeEventListener('abort', abort)
    }
  } catch (thrown) {
    signal?.throwIfAborted()
    if (thrown instanceof ProxyError) throw thrown
    // The cause is left out, because the SOCKS client's errors hold its options.
    const code = readNetworkError(thrown).text ?? 'no tunnel was opened'
    throw new ProxyError(`${nameOf(proxy)} failed: ${code}; check ${proxy.setting}`)
  }
}

/**
 * Since 24.24, Node refuses to start a request on a connected socket with unread bytes. Through a quick proxy,
 * those can be the server's part of the handshake.
 */
async function finishHandshake(socket: Duplex, signal: AbortSignal | undefined): Promise<Duplex> {
  try {
    await once(socket, 'secureConnect', { signal })
    return socket
  } catch (thrown) {
    socket.destroy()
    throw thrown
  }
}

function dial({ protocol, host, port }: ProxyServer): Socket {
  const servername = isIP(host) === 0 ? host : ''
  const lookup = createLookup()
  const socket =
    protocol === 'https:'
      ? process.getBuiltinModule('node:tls').connect({ host, port, servername, lookup })
      : connect({ host, port, lookup })
  const giveUp = () => {
    if (socket.connecting) socket.destroy(Object.assign(new Error(), { code: 'ETIMEDOUT' }))
  }
  // After a busy stretch, timers run before Node has seen that the connection is there.
  const startTimer = () => setTimeout(() => setImmediate(giveUp), PROXY_CONNECT_MS).unref()
  if (servername === '') startTimer()
  else socket.once('lookup', startTimer)
  return socket.setNoDelay()
}

/** The proxy's response never passes for the server's: its 404 would mean "not signed". */
function requestTunnel(socket: Socket, proxy: ProxyServer, to: Destination): Promise<void> {
  const host = formatAddress(to)
  return new Promise((resolve, reject) => {
    const request = process.getBuiltinModule('node:http').request({
      method: 'CONNECT',
      path: host,
      headers: { host, 'user-agent': 'countersign', ...getLoginHeader(proxy) },
      createConnection: () => socket,
    })
    // Node would ask to close the connection.
    request.removeHeader('connection')
    request.on('error', reject).on('connect', ({ statusCode = 0 }) => {
      if (statusCode >= 200 && statusCode < 300) resolve()
      else reject(refusal(proxy, to, statusCode))
    })
    request.end()
  })
}

function refusal(proxy: ProxyServer, to: Destination, status: number): ProxyError {
  const fix =
    status === 407 || status === 401
      ? `check the login in ${proxy.setting}`
      : 'let it reach that host, or list the host in NO_PROXY'
  return new ProxyError(`${nameOf(proxy)} answered ${status} for ${formatAddress(to)}; ${fix}`)
}

function getLoginHeader({ login }: ProxyServer): Record<string, string> {
  if (login === undefined) return {}
  const encoded = Buffer.from(`${login.username}:${login.password}`).toString('base64')
  return { 'proxy-authorization': `Basic ${encoded}` }
}

function getDestination({ host, port }: RequestOptions, isTls: boolean): Destination {
  return { isTls, host: host ?? '', port: Number(port) }
}

function isSocks({ protocol }: ProxyServer): boolean {
  return protocol.startsWith('socks')
}

function nameOf(proxy: ProxyServer): string {
  return `proxy ${formatAddress(proxy)}`
}
