import {
  createServer,
  type IncomingHttpHeaders,
  type IncomingMessage,
  type Server,
  type ServerResponse,
} from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { setTimeout as sleep } from 'node:timers/promises'
import { closeServer, listenLocally, readRequestBody } from '#cli/http/loopback.ts'
import { type RegistryAuth, RegistryGate } from './auth.ts'
import { InjectedFailures } from './failures.ts'
import { answer, type RegistryReply, route } from './routes.ts'
import type { StoredRepository } from './store.ts'

export interface RecordedRequest {
  method: string
  /** Path with query. */
  url: string
  headers: IncomingHttpHeaders
  body: string
}

/** An OCI registry on loopback that holds everything in memory. For the demo and the tests. */
export interface LocalRegistry {
  /** `127.0.0.1:<port>`, as it stands in an image reference. */
  readonly host: string
  /** `http://127.0.0.1:<port>`. */
  readonly url: string
  readonly failures: InjectedFailures
  /** All requests in order of arrival, including failed ones. Clear it to restart counting. */
  readonly requests: RecordedRequest[]
  readonly repositories: Map<string, StoredRepository>
  revokeTokens(): void
  close(): Promise<void>
}

export interface LocalRegistryOptions {
  /** PEM key and certificate: HTTPS instead of HTTP. */
  tls?: { key: string; cert: string }
  auth?: RegistryAuth
  /** False leaves clients to the fallback tag. Default true. */
  referrersApi?: boolean
  /** Referrers on one page; all of them unless given. */
  referrersPageSize?: number
  /** Added to every request, as a network would. */
  delayMs?: number
  /** Default 0, any free port. */
  port?: number
}

export async function startRegistry(options: LocalRegistryOptions = {}): Promise<LocalRegistry> {
  const failures = new InjectedFailures()
  const requests: RecordedRequest[] = []
  const repositories = new Map<string, StoredRepository>()
  const gate = new RegistryGate(options.auth, () => `${url}/token`)
  const settings = {
    gate,
    repositories,
    referrersApi: options.referrersApi ?? true,
    referrersPageSize: options.referrersPageSize ?? Number.POSITIVE_INFINITY,
  }
  const listener = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = await readRequestBody(request)
    const { method = 'GET', url: target = '/', headers } = request
    requests.push({ method, url: target, headers, body: body.toString('latin1') })
    if (options.delayMs !== undefined) await sleep(options.delayMs)
    const { pathname, searchParams } = new URL(target, 'http://registry')
    const failure = failures.take(`${method} ${pathname}`)
    const reply = (): RegistryReply =>
      route({ method, pathname, params: searchParams, headers, body }, settings, failure)
    answer(response, method, target, reply, failure)
  }
  const server = listening(options, (request, response) => {
    listener(request, response).catch(() => response.destroy())
  })
  const host = `127.0.0.1:${await listenLocally(server, options.port)}`
  const url = `${options.tls === undefined ? 'http' : 'https'}://${host}`
  return {
    host,
    url,
    failures,
    requests,
    repositories,
    revokeTokens: () => gate.revokeTokens(),
    close: () => closeServer(server),
  }
}

function listening(
  options: LocalRegistryOptions,
  listener: (request: IncomingMessage, response: ServerResponse) => void,
): Server {
  return options.tls === undefined ? createServer(listener) : createTlsServer(options.tls, listener)
}
