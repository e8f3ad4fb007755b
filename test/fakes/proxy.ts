import { createServer, request as forward, type IncomingMessage } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'

export interface FakeProxy {
  /** `127.0.0.1:<port>`. */
  host: string
  /** `CONNECT host:port` or `GET http://host/path`, with the headers. */
  requests: { line: string; headers: IncomingMessage['headers'] }[]
  /** Every request gets this status, or with `stall` no response. */
  failure?: number | 'stall' | undefined
  tunnels: Set<Duplex>
  close(): Promise<void>
}

/** An HTTP proxy that resolves no name: it leads each `host:port` of `routes` to that loopback port. */
export async function startProxy(
  routes: Readonly<Record<string, number>>,
  tls?: { key: string; cert: string },
): Promise<FakeProxy> {
  const server = tls === undefined ? createServer() : createTlsServer(tls)
  const route = ({ method, url, headers }: IncomingMessage, address: string) => {
    proxy.requests.push({ line: `${method} ${url}`, headers })
    return proxy.failure === undefined ? routes[address] : undefined
  }
  server.on('connect', (request: IncomingMessage, socket: Duplex) => {
    const port = route(request, request.url ?? '')
    proxy.tunnels.add(socket)
    socket.on('error', () => undefined).on('close', () => proxy.tunnels.delete(socket))
    if (proxy.failure === 'stall') return void socket.on('end', () => socket.destroy()).resume()
    if (port === undefined) return void socket.end(`HTTP/1.1 ${proxy.failure ?? 502} No\r\n\r\n`)
    const far = connect(port, '127.0.0.1').on('error', () => socket.destroy())
    socket.on('close', () => far.destroy()).write('HTTP/1.1 200 OK\r\n\r\n')
    socket.pipe(far).pipe(socket)
  })
  server.on('request', (request, response) => {
    const url = new URL(request.url ?? '', 'http://relative.invalid')
    const port = route(request, `${url.hostname}:${url.port || 80}`)
    if (port === undefined) return void response.writeHead(Number(proxy.failure) || 502).end()
    const { 'proxy-authorization': _, ...headers } = request.headers
    const path = url.pathname + url.search
    const options = { host: '127.0.0.1', port, path, method: request.method, headers, agent: false }
    const passed = forward(options, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers))
    })
    request.pipe(passed.on('error', () => response.destroy()))
  })
  const proxy: FakeProxy = {
    host: `127.0.0.1:${await listenLocally(server)}`,
    requests: [],
    tunnels: new Set(),
    close() {
      for (const socket of proxy.tunnels) socket.destroy()
      return closeServer(server)
    },
  }
  return proxy
}
