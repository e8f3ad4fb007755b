import type { IncomingHttpHeaders, ServerResponse } from 'node:http'
import { streamForever } from '#cli/http/loopback.ts'
import { OCI_INDEX } from '#shared/registry/manifest.ts'
import type { RegistryGate } from './auth.ts'
import type { InjectedFailure } from './failures.ts'
import { getSubject, StoredRepository } from './store.ts'

export interface RegistryCall {
  method: string
  pathname: string
  params: URLSearchParams
  headers: IncomingHttpHeaders
  body: Buffer
}

export interface RegistrySettings {
  gate: RegistryGate
  repositories: Map<string, StoredRepository>
  referrersApi: boolean
  referrersPageSize: number
}

const ROUTE = /^\/v2\/(.+)\/(manifests|blobs|referrers|tags)\/(.+)$/

/** The answer of the distribution API (OCI distribution spec 1.1) or of the token service. */
export function route(
  call: RegistryCall,
  settings: RegistrySettings,
  failure: InjectedFailure | undefined,
): RegistryReply {
  if (call.pathname === '/token') return tokenRoute(call, settings.gate)
  const [, name, kind, rest] = ROUTE.exec(call.pathname) ?? []
  if (name === undefined || kind === undefined || rest === undefined) {
    return call.pathname === '/v2/' ? json(200, {}) : errorReply(404, 'NAME_UNKNOWN')
  }
  const action = call.method === 'GET' || call.method === 'HEAD' ? 'pull' : 'push'
  const challenge = settings.gate.challenge(call.headers.authorization, name, action)
  if (challenge !== undefined) {
    return errorReply(401, 'UNAUTHORIZED', { 'www-authenticate': challenge })
  }
  const repository = settings.repositories.get(name) ?? new StoredRepository()
  if (action === 'push') settings.repositories.set(name, repository)
  if (kind === 'manifests') return manifestRoute(call, repository, name, rest, settings, failure)
  if (kind === 'blobs') return blobRoute(call, repository, name, rest)
  if (kind === 'tags') return json(200, { name, tags: [...repository.tags.keys()].sort() })
  return referrersRoute(call, repository, rest, settings)
}

function tokenRoute(call: RegistryCall, gate: RegistryGate): RegistryReply {
  const posted = call.method === 'POST'
  const params = posted ? new URLSearchParams(call.body.toString('utf8')) : call.params
  const { status, body } = gate.token(call.headers.authorization, params)
  return json(status, body)
}

function manifestRoute(
  call: RegistryCall,
  repository: StoredRepository,
  name: string,
  reference: string,
  settings: RegistrySettings,
  failure: InjectedFailure | undefined,
): RegistryReply {
  if (call.method === 'PUT') {
    const mediaType = call.headers['content-type'] ?? 'application/octet-stream'
    const manifest = repository.putManifest(reference, mediaType, call.body)
    if (manifest === undefined) return errorReply(400, 'DIGEST_INVALID')
    const subject = settings.referrersApi ? getSubject(manifest) : undefined
    return empty(201, {
      location: `/v2/${name}/manifests/${manifest.digest}`,
      'docker-content-digest': manifest.digest,
      ...(subject === undefined ? {} : { 'oci-subject': subject }),
    })
  }
  if (failure?.kind === 'moving-tag' && failure.digests[0] !== undefined) {
    repository.tags.set(reference, failure.digests[0])
  }
  const manifest = repository.manifest(reference)
  if (manifest === undefined) return errorReply(404, 'MANIFEST_UNKNOWN')
  const headers = { 'content-type': manifest.mediaType, 'docker-content-digest': manifest.digest }
  return { status: 200, headers, body: manifest.bytes }
}

function blobRoute(
  call: RegistryCall,
  repository: StoredRepository,
  name: string,
  rest: string,
): RegistryReply {
  if (rest.startsWith('uploads/')) return uploadRoute(call, repository, name, rest.slice(8))
  const body = repository.blobs.get(rest)
  if (body === undefined) return errorReply(404, 'BLOB_UNKNOWN')
  const headers = { 'content-type': 'application/octet-stream', 'docker-content-digest': rest }
  return { status: 200, headers, body }
}

function uploadRoute(
  call: RegistryCall,
  repository: StoredRepository,
  name: string,
  id: string,
): RegistryReply {
  const upload = id === '' ? repository.startUpload() : id
  const length = repository.append(upload, call.body)
  if (length === undefined) return errorReply(404, 'BLOB_UPLOAD_UNKNOWN')
  const digest = call.params.get('digest')
  if (digest === null) {
    const location = `/v2/${name}/blobs/uploads/${upload}`
    return empty(202, { location, range: `0-${Math.max(0, length - 1)}` })
  }
  return repository.finishUpload(upload, digest)
    ? empty(201, { location: `/v2/${name}/blobs/${digest}`, 'docker-content-digest': digest })
    : errorReply(400, 'DIGEST_INVALID')
}

function referrersRoute(
  call: RegistryCall,
  repository: StoredRepository,
  digest: string,
  settings: RegistrySettings,
): RegistryReply {
  if (!settings.referrersApi) return errorReply(404, 'NOT_FOUND')
  const from = Number(call.params.get('from') ?? 0)
  const to = from + settings.referrersPageSize
  const all = repository.referrers(digest)
  const headers: Record<string, string> = { 'content-type': OCI_INDEX }
  if (to < all.length) headers.link = `<${call.pathname}?from=${to}>; rel="next"`
  const index = { schemaVersion: 2, mediaType: OCI_INDEX, manifests: all.slice(from, to) }
  return { status: 200, headers, body: Buffer.from(JSON.stringify(index)) }
}

function json(status: number, body: object, headers: Record<string, string> = {}): RegistryReply {
  const type = { 'content-type': 'application/json' }
  return { status, headers: { ...type, ...headers }, body: Buffer.from(JSON.stringify(body)) }
}

function empty(status: number, headers: Record<string, string>): RegistryReply {
  return { status, headers, body: Buffer.alloc(0) }
}

function errorReply(status: number, code: string, headers?: Record<string, string>): RegistryReply {
  return json(
    status,
    { errors: [{ code, message: code.toLowerCase().replaceAll('_', ' ') }] },
    headers,
  )
}

/** A complete response before it is sent. */
export interface RegistryReply {
  status: number
  headers: Record<string, string>
  body: Buffer
}

/** Sends the reply, applying the injected failure if there is one. */
export function answer(
  response: ServerResponse,
  method: string,
  target: string,
  reply: () => RegistryReply,
  failure: InjectedFailure | undefined,
): void {
  switch (failure?.kind) {
    case 'down':
      response.destroy()
      return
    case 'stall':
      return
    case 'endless':
      response.writeHead(200, { 'content-type': 'application/octet-stream' })
      streamForever(response)
      return
    case 'content-length':
      response.writeHead(200, { 'content-length': String(failure.bytes) })
      response.write('{')
      return
    case 'redirect':
      response.writeHead(302, { location: failure.to }).end()
      return
    case 'redirect-loop':
      response.writeHead(302, { location: target }).end()
      return
    case 'status':
      response.writeHead(failure.status, failure.headers ?? {}).end(failure.body ?? '')
      return
    case 'slow':
      drip(response, reply(), failure.everyMs)
      return
    case 'media-type':
      finish(response, method, withType(reply(), failure.mediaType))
      return
    case 'wrong-bytes':
      finish(response, method, withOtherBytes(reply()))
      return
    default:
      finish(response, method, reply())
  }
}

function finish(response: ServerResponse, method: string, reply: RegistryReply): void {
  const length = { 'content-length': String(reply.body.length) }
  response.writeHead(reply.status, { ...length, ...reply.headers })
  response.end(method === 'HEAD' ? undefined : reply.body)
}

function withType(reply: RegistryReply, mediaType: string): RegistryReply {
  return { ...reply, headers: { ...reply.headers, 'content-type': mediaType } }
}

/** Changes one byte, so that the length and JSON syntax stay valid but the digest does not. */
function withOtherBytes(reply: RegistryReply): RegistryReply {
  const body = Buffer.from(reply.body)
  const at = body.lastIndexOf('"size":')
  if (at < 0) body[0] = (body[0] ?? 0) ^ 1
  else body[at + 7] = body[at + 7] === 0x31 ? 0x32 : 0x31
  return { ...reply, body }
}

function drip(response: ServerResponse, reply: RegistryReply, everyMs: number): void {
  response.writeHead(reply.status, reply.headers)
  let at = 0
  const timer = setInterval(() => {
    if (at === reply.body.length) response.end()
    else response.write(reply.body.subarray(at, ++at))
  }, everyMs)
  response.once('close', () => clearInterval(timer))
}
