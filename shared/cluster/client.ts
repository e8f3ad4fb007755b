import { Cache } from '../cache.ts'
import { AdmissionError } from '../errors.ts'
import { sameCode } from '../http/errors.ts'
import { createGuardedFetch } from '../http/fetch.ts'
import { withoutRedirects } from '../http/redirects.ts'
import { fieldAt } from '../json/fields.ts'
import {
  MAX_CACHED_NAMESPACE_BYTES,
  MAX_CACHED_NAMESPACES,
  MAX_CLUSTER_MEMORY_BYTES,
  NAMESPACE_TTL_MS,
} from '../limits/cluster.ts'
import type { FetchPort } from '../ports.ts'
import { quote } from '../truncate.ts'
import { listServedResources } from './discovery.ts'
import { unknownResource, unusable } from './errors.ts'
import { listPages } from './list.ts'
import { groupPath, objectPath } from './path.ts'
import { ApiReader } from './reader.ts'
import type { ClusterClient, ClusterSession, Collection, JsonRecord } from './types.ts'

/**
 * Timeout of one request to an API server, milliseconds: that server is itself waiting for this
 * admission.
 */
const CLUSTER_CALL_TIMEOUT_MS = 3000

/** How long API discovery is cached, milliseconds: kinds do not change their resource names. */
const DISCOVERY_TTL_MS = 600_000

export interface ClusterOptions {
  /** `https://host[:port][/path]`, without a slash at its end. */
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
  /** Memory for what one session reads, bytes; `MAX_CLUSTER_MEMORY_BYTES` when absent. */
  maxMemoryBytes?: number | undefined
}

/**
 * A read-only API server client: GET only, to this server only, no redirects. Namespaces and
 * discovery results are cached; errors and NotFound are not.
 */
export function createClusterClient(options: ClusterOptions): ClusterClient {
  const { now, random = Math.random, callTimeoutMs = CLUSTER_CALL_TIMEOUT_MS } = options
  const { server } = options
  const caches: Caches = {
    now,
    namespaces: new Cache(MAX_CACHED_NAMESPACES),
    resources: new Cache(MAX_CACHED_NAMESPACES),
  }
  const fetch = createGuardedFetch({
    fetch: withoutRedirects(options.fetch, 'CLUSTER_RESPONSE_INVALID'),
    codes: { ...sameCode('CLUSTER_UNAVAILABLE'), tooLarge: 'CLUSTER_RESPONSE_INVALID' },
    now,
    random,
    // No address check is needed: URLs are built here, and redirects are refused.
    addresses: { check: () => undefined, baseUrl: () => new URL(server) },
    callTimeoutMs,
  })
  const { token, maxMemoryBytes = MAX_CLUSTER_MEMORY_BYTES } = options
  const api = { server, fetch, token, maxMemoryBytes }
  return { session: (context) => new Session(new ApiReader(api, context), caches) }
}

interface Caches {
  now: () => number
  namespaces: Cache<JsonRecord>
  /** Resource names by apiVersion and kind. */
  resources: Cache<string>
}

class Session implements ClusterSession {
  readonly #reader: ApiReader
  readonly #caches: Caches

  constructor(reader: ApiReader, caches: Caches) {
    this.#reader = reader
    this.#caches = caches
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
    return listPages(this.#reader, collection, labels)
  }

  async resourceOf(apiVersion: string, kind: string): Promise<string> {
    const { resources, now } = this.#caches
    const key = JSON.stringify([apiVersion, kind])
    const known = resources.get(key, now())
    if (known !== undefined) return known
    const path = groupPath(apiVersion)
    const { body } = await this.#reader.read(path)
    const name = body && listServedResources(body).find((each) => each.kind === kind)?.name
    if (name === undefined) {
      const message = `the cluster has no kind ${quote(kind)} in ${apiVersion}`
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
    const { body, absent, bytes } = await this.#reader.read(path)
    if (body === undefined) {
      // An unknown resource type is a 404 too, but does not prove that the object is absent.
      if (absent === name) return { found: null, bytes }
      throw unknownResource(path)
    }
    const isRequested =
      fieldAt(body, 'metadata', 'name') === name &&
      (collection.namespace === '' ||
        fieldAt(body, 'metadata', 'namespace') === collection.namespace)
    if (!isRequested) throw unusable(path, 'it is not the requested object')
    return { found: body, bytes }
  }
}
