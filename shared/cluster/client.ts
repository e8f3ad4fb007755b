import { Cache } from '../cache.ts'
import { AdmissionError } from '../errors.ts'
import { decodeJson, getOwn, isJsonObject } from '../json.ts'
import {
  MAX_CACHED_NAMESPACE_BYTES,
  MAX_CACHED_NAMESPACES,
  MAX_CLUSTER_ANSWER_BYTES,
  NAMESPACE_TTL_MS,
} from '../limits/cluster.ts'
import type { FetchPort } from '../ports.ts'
import {
  type CallContext,
  createGuardedFetch,
  type GuardedFetch,
  type GuardedResponse,
} from '../registry/fetch.ts'
import { listServedResources } from './discovery.ts'
import { asClusterError, refusal, unusable } from './errors.ts'
import { collectionPath, groupPath, labelQuery, objectPath } from './path.ts'
import { withoutRedirects } from './redirects.ts'
import type { ClusterClient, ClusterSession, Collection, JsonRecord } from './types.ts'

/** Values in one answer of an API server. */
const MAX_CLUSTER_VALUES = 200_000

/**
 * Timeout of one request to an API server, milliseconds: that server is itself waiting for this
 * admission.
 */
const CLUSTER_CALL_TIMEOUT_MS = 3000

/** How long API discovery is cached, milliseconds: kinds do not change their resource names. */
const DISCOVERY_TTL_MS = 600_000

export interface ClusterOptions {
  /** `https://host[:port]`. */
  server: string
  /** Returns the bearer token. Called for every request; its errors propagate. */
  token: (signal: AbortSignal) => string | Promise<string>
  /** A fetch that trusts the cluster's CA. */
  fetch: FetchPort
  /** Epoch milliseconds. */
  now: () => number
  /** In [0, 1), for the jitter of retries; Math.random unless given. */
  random?: () => number
  /** Timeout of one call. Defaults to `CLUSTER_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
}

/**
 * A read-only API server client: GET only, to this server only, no redirects. Namespaces and
 * discovery results are cached; errors and NotFound are not.
 */
export function createClusterClient(options: ClusterOptions): ClusterClient {
  const { now, random = Math.random, callTimeoutMs = CLUSTER_CALL_TIMEOUT_MS } = options
  const server = new URL(options.server)
  const caches: Caches = {
    now,
    namespaces: new Cache(MAX_CACHED_NAMESPACES),
    resources: new Cache(MAX_CACHED_NAMESPACES),
  }
  const fetch = createGuardedFetch({
    fetch: withoutRedirects(options.fetch),
    now,
    random,
    // No address check is needed: URLs are built here, and redirects are refused.
    addresses: { check: () => undefined, baseUrl: () => server },
    callTimeoutMs,
  })
  const api: Api = { server, fetch, token: options.token }
  return { session: (context) => new Session(api, caches, context) }
}

interface Api {
  server: URL
  fetch: GuardedFetch
  token: ClusterOptions['token']
}

interface Caches {
  now: () => number
  namespaces: Cache<JsonRecord>
  /** Resource names by apiVersion and kind. */
  resources: Cache<string>
}

class Session implements ClusterSession {
  readonly #api: Api
  readonly #caches: Caches
  readonly #context: CallContext

  constructor(api: Api, caches: Caches, context: CallContext) {
    this.#api = api
    this.#caches = caches
    this.#context = context
  }

  async namespace(name: string): Promise<JsonRecord | null> {
    const { namespaces, now } = this.#caches
    const known = namespaces.get(name, now())
    if (known !== undefined) return known
    const collection = { apiVersion: 'v1', resource: 'namespaces', namespace: '' }
    const { found, bytes } = await this.#object(collection, name)
    if (found !== null && bytes <= MAX_CACHED_NAMESPACE_BYTES) {
      namespaces.set(name, found, now() + NAMESPACE_TTL_MS)
    }
    return found
  }

  async get(collection: Collection, name: string): Promise<JsonRecord | null> {
    return (await this.#object(collection, name)).found
  }

  async list(collection: Collection, labels: JsonRecord): Promise<JsonRecord> {
    const path = collectionPath(collection)
    const { body } = await this.#read(path, labelQuery(labels))
    if (body !== undefined && Array.isArray(getOwn(body, 'items'))) return body
    throw body === undefined ? unknownResource(path) : unusable(path, 'it is not a list')
  }

  async resourceOf(apiVersion: string, kind: string): Promise<string> {
    const { resources, now } = this.#caches
    const key = JSON.stringify([apiVersion, kind])
    const known = resources.get(key, now())
    if (known !== undefined) return known
    const path = groupPath(apiVersion)
    const { body } = await this.#read(path)
    const name = body && listServedResources(body).find((each) => each.kind === kind)?.name
    if (name === undefined) {
      const message = `the cluster has no kind ${JSON.stringify(kind.slice(0, 100))} in ${apiVersion}`
      throw new AdmissionError('CLUSTER_REFUSED', message)
    }
    resources.set(key, name, now() + DISCOVERY_TTL_MS)
    return name
  }

  async #object(
    collection: Collection,
    name: string,
  ): Promise<{ found: JsonRecord | null; bytes: number }> {
    const path = objectPath(collection, name)
    const { body, absent, bytes } = await this.#read(path)
    if (body === undefined) {
      // An unknown resource type is a 404 too, but does not prove that the object is absent.
      if (absent === name) return { found: null, bytes }
      throw unknownResource(path)
    }
    const metadata = getOwn(body, 'metadata')
    const isRequested =
      isJsonObject(metadata) &&
      getOwn(metadata, 'name') === name &&
      (collection.namespace === '' || getOwn(metadata, 'namespace') === collection.namespace)
    if (!isRequested) throw unusable(path, 'it is not the requested object')
    return { found: body, bytes }
  }

  /** The response body or, for a NotFound Status, the name of the missing object. */
  async #read(
    path: string,
    query = '',
  ): Promise<{ body?: JsonRecord; absent?: unknown; bytes: number }> {
    const { server, fetch, token } = this.#api
    let response: GuardedResponse
    try {
      const authorization = `Bearer ${validToken(await token(this.#context.signal))}`
      const url = new URL(`${path}${query}`, server)
      const request = {
        url,
        accept: 'application/json',
        authorization,
        maxBytes: MAX_CLUSTER_ANSWER_BYTES,
      }
      response = await fetch(request, this.#context)
    } catch (thrown) {
      throw asClusterError(thrown)
    }
    const { status, body: bytes } = response
    if (status !== 200 && status !== 404) throw refusal(path, status)
    const body = readObject(response, path)
    if (status === 200) return { body, bytes: bytes.length }
    // A 404 from a proxy on the way does not prove that the object is absent.
    const isNotFoundStatus =
      getOwn(body, 'kind') === 'Status' && getOwn(body, 'reason') === 'NotFound'
    if (!isNotFoundStatus) throw unusable(path, 'it is 404, and not from an API server')
    const details = getOwn(body, 'details')
    const absent = isJsonObject(details) ? getOwn(details, 'name') : undefined
    return { absent, bytes: bytes.length }
  }
}

function readObject({ headers, body, status }: GuardedResponse, path: string): JsonRecord {
  const type = headers.get('content-type') ?? ''
  if (!/^application\/json\s*(?:;|$)/i.test(type)) {
    throw unusable(
      path,
      status === 404 ? 'it is 404, and not from an API server' : 'it is not JSON',
    )
  }
  try {
    const value = decodeJson(body, { maxValues: MAX_CLUSTER_VALUES })
    if (isJsonObject(value)) return value
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    throw unusable(path, 'it is malformed JSON')
  }
  throw unusable(path, 'it is not an object')
}

/**
 * The token, if it is a valid header value. Runtimes quote an invalid header in their errors, which
 * would leak it.
 */
function validToken(token: string): string {
  if (/^[\x21-\x7e]+$/.test(token)) return token
  throw new AdmissionError('CONFIG_INVALID', 'the token of the cluster contains invalid characters')
}

function unknownResource(path: string): AdmissionError {
  return new AdmissionError('CLUSTER_REFUSED', `GET ${path}: the cluster has no such resource`)
}
