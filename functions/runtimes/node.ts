import { createServer as createHttpServer, type Server, type ServerResponse } from 'node:http'
import { createServer as createHttpsServer, Server as HttpsServer } from 'node:https'
import type { AddressInfo, Socket } from 'node:net'
import type { App } from '#functions/middleware/http.ts'
import { toRequestListener } from './node-listener.ts'

/** All PEM. */
export interface ServerTls {
  key: string
  cert: string
  /** CAs for client certificates. They are optional in TLS and enforced per cluster. */
  clientCa?: string
}

export interface NodeServerOptions {
  app: App
  /** If absent the server speaks plain HTTP, and API servers need a TLS proxy in front. */
  tls?: ServerTls | undefined
  /** Every interface when absent. */
  host?: string | undefined
  /** A free port when absent or 0. */
  port?: number
}

/** A server that handles connections accepted by another process. */
export interface ConnectionServer {
  /** Takes over an unread connection. False once the server is closing. */
  accept(socket: Socket): boolean
  requests: Pick<RequestsInFlight, 'size' | 'drained'>
  /** Applies to new connections only. */
  useTls(tls: ServerTls): void
  /** Stops accepting connections and resolves once in-flight responses are sent. */
  close(): Promise<void>
  /** Destroys every connection, so that `close` resolves. */
  hangUp(): void
}

export interface NodeServer extends Omit<ConnectionServer, 'accept'> {
  port: number
}

/** Go's HTTP client drops idle connections after 90 s; closing earlier would race with its next request. Milliseconds. */
const KEEP_ALIVE_MS = 95_000

/** Serves an app on this machine. The caller's address is that of its socket. */
export async function startNodeServer(options: NodeServerOptions): Promise<NodeServer> {
  const { host, port = 0 } = options
  const { server, accept: _, ...controls } = createServer(options)
  await new Promise<void>((resolve, reject) => {
    // It stays on: a later error is about one connection that could not be accepted.
    server.on('error', reject)
    server.listen(port, host, resolve)
  })
  // A TCP server's address is always an AddressInfo.
  return { ...controls, port: (server.address() as AddressInfo).port }
}

/** Serves an app on connections that another process has accepted. */
export function startConnectionServer(
  options: Pick<NodeServerOptions, 'app' | 'tls'>,
): ConnectionServer {
  const { server, ...controls } = createServer(options)
  // Node enforces the timeouts for headers and requests only after this event.
  server.emit('listening')
  return controls
}

function createServer({ app, tls }: NodeServerOptions): ConnectionServer & { server: Server } {
  // In a burst, an API server opens spare connections and keeps them for later. Node counts these
  // two timeouts from the opening, so shorter ones would close an idle connection early too. A slow
  // body is ended by the review's deadline.
  const timeouts = { headersTimeout: KEEP_ALIVE_MS, requestTimeout: KEEP_ALIVE_MS }
  const server =
    tls === undefined
      ? createHttpServer(timeouts)
      : createHttpsServer({ ...tlsOptions(tls), ...timeouts })
  const listener = toRequestListener(app)
  const requests = new RequestsInFlight()
  server.on('request', (message, response) => requests.add(response, listener(message, response)))
  server.keepAliveTimeout = KEEP_ALIVE_MS
  const { hangUp, allClosed } = trackConnections(server, () => requests.sweep())
  let isClosing = false
  return {
    server,
    requests,
    accept: (socket) => !isClosing && server.emit('connection', socket),
    useTls: (next) => {
      if (server instanceof HttpsServer) server.setSecureContext(tlsOptions(next))
    },
    hangUp,
    close: async () => {
      isClosing = true
      const closed = new Promise<void>((resolve) => server.close(() => resolve()))
      requests.onceResponsesEnd(hangUp)
      // The server itself waits only for connections from its own port.
      await Promise.all([closed, allClosed()])
    },
  }
}

function tlsOptions({ clientCa, ...own }: ServerTls) {
  // `rejectUnauthorized` would also fail the handshake of clusters that need no certificate.
  return clientCa === undefined
    ? own
    : { ...own, ca: clientCa, requestCert: true, rejectUnauthorized: false }
}

/** `closeAllConnections` alone misses those that are still in the TLS handshake. */
function trackConnections(server: Server, onClose: () => void) {
  const open = new Set<Socket>()
  server.on('connection', (socket) => {
    open.add(socket)
    socket.once('close', () => {
      open.delete(socket)
      onClose()
    })
  })
  return {
    hangUp(): void {
      server.closeAllConnections()
      for (const socket of open) socket.destroy()
    },
    allClosed: () =>
      Promise.all(
        [...open].map((socket) => new Promise((resolve) => socket.once('close', resolve))),
      ),
  }
}

interface RequestState {
  response: ServerResponse
  /** True until the app has replied. */
  isRunning: boolean
  /** True until the response is sent or the caller has left. */
  isOpen: boolean
}

/** A server's requests, each until the app has replied and its response has ended. */
class RequestsInFlight {
  readonly #requests = new Set<RequestState>()
  readonly #waiting: { isMet: () => boolean; work: () => void }[] = []

  get size(): number {
    return this.#requests.size
  }

  add(response: ServerResponse, replied: Promise<void>): void {
    const request = { response, isRunning: true, isOpen: true }
    this.#requests.add(request)
    response.once('close', () => this.#end(request, 'isOpen'))
    const end = () => this.#end(request, 'isRunning')
    replied.then(end, end)
  }

  /** Node emits no `close` for a pipelined response that was still queued when its connection closed. */
  sweep(): void {
    for (const request of this.#requests) {
      if (request.response.req.socket.destroyed) this.#end(request, 'isOpen')
    }
  }

  /** Calls `runWorker` as soon as no caller waits for a response. */
  onceResponsesEnd(work: () => void): void {
    this.#once(() => ![...this.#requests].some(({ isOpen }) => isOpen), work)
  }

  /** Resolves when no request is left, not even one whose caller has gone. */
  drained(): Promise<void> {
    return new Promise((resolve) => this.#once(() => this.size === 0, resolve))
  }

  #once(isMet: () => boolean, work: () => void): void {
    if (isMet()) work()
    else this.#waiting.push({ isMet, work })
  }

  #end(request: RequestState, state: 'isRunning' | 'isOpen'): void {
    request[state] = false
    if (!request.isRunning && !request.isOpen) this.#requests.delete(request)
    for (const { isMet, work } of this.#waiting.splice(0)) this.#once(isMet, work)
  }
}
