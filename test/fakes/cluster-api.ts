import type { IncomingMessage, ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { closeServer, listenLocally, streamForever } from '#cli/http/loopback.ts'
import type { JsonObject } from '#shared/json.ts'
import { ClusterStore, hasLabels, identityOf, RESOURCES } from './cluster-store.ts'

/** An error to inject into the API server's responses. */
export type ClusterError =
  /** Never responds. */
  | 'silence'
  | 'endless body'
  | 'malformed JSON'
  /** An HTML error page, as a proxy would send. */
  | 'html'
  /** Another object than the one that was asked for. */
  | 'another object'
  | 'redirect'
  | 'cut'
  | { status: number }

/** A read-only API server: real HTTPS with its own CA, objects in memory, one token. */
export interface LocalClusterApi {
  /** `https://127.0.0.1:<port>`. */
  url: string
  /** Its CA certificate, PEM. */
  ca: string
  /** The only token it accepts. */
  token: string
  /** Method and path with query of every request, in order. */
  requests: string[]
  /** Injected errors by path prefix. */
  errors: Map<string, ClusterError>
  /** Creates or replaces an object. */
  put(object: JsonObject): void
  remove(object: JsonObject): void
  close(): Promise<void>
}

const PATH =
  /^(?:\/api\/(?<core>[^/]+)|\/apis\/(?<group>[^/]+\/[^/]+))(?:\/namespaces\/(?<namespace>[^/]+)(?=\/))?(?:\/(?<resource>[^/]+))?(?:\/(?<name>[^/]+))?$/

/** Starts an API server with these objects on a free loopback port. */
export async function startClusterApi(
  objects: readonly JsonObject[] = [],
): Promise<LocalClusterApi> {
  const certificates = await createDevCertificates({ hosts: ['127.0.0.1', 'localhost'] })
  const store = new ClusterStore()
  for (const object of objects) store.put(object)
  const state: State = {
    store,
    token: crypto.randomUUID(),
    requests: [],
    errors: new Map(),
  }
  const server = createServer(certificates, (request, response) => answer(state, request, response))
  return {
    url: `https://127.0.0.1:${await listenLocally(server)}`,
    ca: certificates.ca,
    token: state.token,
    requests: state.requests,
    errors: state.errors,
    put: (object) => store.put(object),
    remove: (object) => store.remove(object),
    close: () => closeServer(server),
  }
}

interface State {
  store: ClusterStore
  token: string
  requests: string[]
  errors: Map<string, ClusterError>
}

function answer(state: State, request: IncomingMessage, response: ServerResponse): void {
  const url = new URL(request.url ?? '/', 'https://localhost')
  state.requests.push(`${request.method} ${url.pathname}${url.search}`)
  const error = [...state.errors].find(([start]) => url.pathname.startsWith(start))?.[1]
  if (error === undefined) send(response, replyTo(state, request, url))
  else misbehave(error, response)
}

interface Reply {
  status: number
  type?: string
  body: object | string
}

function send(response: ServerResponse, { status, type = 'application/json', body }: Reply): void {
  response.writeHead(status, { 'content-type': type })
  response.end(typeof body === 'string' ? body : JSON.stringify(body))
}

function replyTo({ store, token }: State, request: IncomingMessage, url: URL): Reply {
  if (request.headers.authorization !== `Bearer ${token}`) return failure(401, 'Unauthorized')
  if (request.method !== 'GET') return failure(405, 'MethodNotAllowed')
  const { core, group, namespace, resource, name } = PATH.exec(url.pathname)?.groups ?? {}
  const apiVersion = core ?? group
  const known = RESOURCES.filter((each) => each.apiVersion === apiVersion)
  if (known.length === 0) return { status: 404, type: 'text/plain', body: '404 page not found\n' }
  if (resource === undefined) return discovery(String(apiVersion), known)
  const type = known.find((each) => each.name === resource)
  if (type === undefined) return failure(404, 'NotFound', {})
  const among = store.find(type, namespace && decodeURIComponent(namespace))
  if (name !== undefined) return objectNamed(decodeURIComponent(name), among, resource)
  const items = among.filter((object) => hasLabels(object, url.searchParams.get('labelSelector')))
  const body = { apiVersion, kind: `${type.kind}List`, ...pageOf(items, url.searchParams) }
  return { status: 200, body }
}

/** The items of a built-in kind come without their apiVersion and kind. */
function pageOf(all: readonly JsonObject[], query: URLSearchParams) {
  const from = Number(query.get('continue'))
  const to = from + (Number(query.get('limit')) || all.length)
  const items = all.slice(from, to).map(({ apiVersion: _, kind: __, ...item }) => item)
  return { metadata: to < all.length ? { continue: `${to}` } : {}, items }
}

function objectNamed(name: string, among: readonly JsonObject[], resource: string): Reply {
  const body = among.find((object) => identityOf(object).name === name)
  return body === undefined
    ? failure(404, 'NotFound', { name, kind: resource })
    : { status: 200, body }
}

function discovery(groupVersion: string, known: typeof RESOURCES): Reply {
  const resources = known.flatMap(({ name, kind, namespaced }) => [
    { name: `${name}/status`, kind, namespaced },
    { name, kind, namespaced },
  ])
  const body = { kind: 'APIResourceList', apiVersion: 'v1', groupVersion, resources }
  return { status: 200, body }
}

function failure(code: number, reason: string, details?: JsonObject): Reply {
  const body = { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason, code }
  return { status: code, body: details === undefined ? body : { ...body, details } }
}

function misbehave(error: ClusterError, response: ServerResponse): void {
  if (typeof error === 'object') send(response, failure(error.status, 'Unknown'))
  else if (error === 'endless body') sendForever(response)
  else if (error === 'cut') response.destroy()
  else if (error === 'redirect') {
    response.writeHead(302, { location: '/elsewhere' })
    response.end()
  } else if (error !== 'silence') send(response, WRONG[error])
}

const WRONG: Readonly<Record<'malformed JSON' | 'html' | 'another object', Reply>> = {
  'malformed JSON': { status: 200, body: '{"kind": "Namespace", ' },
  html: { status: 404, type: 'text/html', body: '<html>not here</html>' },
  'another object': { status: 200, body: { kind: 'Namespace', metadata: { name: 'another' } } },
}

function sendForever(response: ServerResponse): void {
  response.writeHead(200, { 'content-type': 'application/json' })
  streamForever(response)
}
