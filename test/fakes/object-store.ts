import { createHash } from 'node:crypto'
import { createServer, type IncomingMessage } from 'node:http'
import { InjectedFailures } from '#cli/emulators/registry/failures.ts'
import { answer, type RegistryReply } from '#cli/emulators/registry/routes.ts'
import type { RecordedRequest } from '#cli/emulators/registry/server.ts'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'
import { checkSignature, type SigningCaller } from './sigv4-check.ts'

export interface ObjectStoreOptions {
  /** The credentials that requests must be signed with. When absent, reads are anonymous. */
  reader?: SigningCaller & { region: string }
  /** 0 picks a free one. */
  port?: number
}

/** A local store that speaks as much S3 as it takes to read objects: path-style addresses, ETags, conditional GET, signatures. */
export interface ObjectStore {
  /** `http://127.0.0.1:<port>`. An object is at `/<bucket>/<key>`. */
  readonly url: string
  /** Creates or replaces an object and returns its ETag. */
  put(path: string, content: string | Uint8Array): string
  delete(path: string): void
  /** Matched against strings such as `GET /bucket/key`. */
  readonly failures: InjectedFailures
  readonly requests: RecordedRequest[]
  close(): Promise<void>
}

interface StoredObject {
  content: Buffer
  etag: string
}

/** Starts an object store on the loopback interface. */
export async function startObjects(options: ObjectStoreOptions = {}): Promise<ObjectStore> {
  const objects = new Map<string, StoredObject>()
  const failures = new InjectedFailures()
  const requests: RecordedRequest[] = []
  const server = createServer((request, response) => {
    const { method = '', url = '/', headers } = request
    requests.push({ method, url, headers, body: '' })
    const failure = failures.take(`${method} ${url}`)
    answer(response, method, url, () => reply(request, objects, options), failure)
  })
  return {
    url: `http://127.0.0.1:${await listenLocally(server, options.port)}`,
    put(path, content) {
      const bytes = Buffer.from(content)
      const etag = `"${createHash('md5').update(bytes).digest('hex')}"`
      objects.set(path, { content: bytes, etag })
      return etag
    },
    delete: (path) => void objects.delete(path),
    failures,
    requests,
    close: () => closeServer(server),
  }
}

function reply(
  { method = '', url = '/', headers }: IncomingMessage,
  objects: ReadonlyMap<string, StoredObject>,
  { reader }: ObjectStoreOptions,
): RegistryReply {
  if (method !== 'GET') return refusal(405, 'MethodNotAllowed')
  if (reader !== undefined) {
    const request = { method, host: String(headers.host), path: url, headers, body: '' }
    const signed = checkSignature(request, reader, { service: 's3', now: Date.now() })
    if ('error' in signed) return refusal(403, 'SignatureDoesNotMatch')
    if (signed.region !== reader.region) return refusal(400, 'AuthorizationHeaderMalformed')
  }
  const object = objects.get(decodeURIComponent(url.replace(/\?.*/, '')))
  // S3 answers 403 for a missing key when the caller may not list the bucket.
  if (object === undefined) return refusal(reader === undefined ? 404 : 403, 'NoSuchKey')
  const { content, etag } = object
  if (headers['if-none-match'] === etag) {
    return { status: 304, headers: { etag }, body: Buffer.alloc(0) }
  }
  return { status: 200, headers: { etag, 'content-type': 'application/json' }, body: content }
}

function refusal(status: number, code: string): RegistryReply {
  const body = Buffer.from(`<?xml version="1.0"?><Error><Code>${code}</Code></Error>`)
  return { status, headers: { 'content-type': 'application/xml' }, body }
}
