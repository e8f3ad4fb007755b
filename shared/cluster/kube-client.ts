import { AdmissionError } from '../errors.ts'
import { readResponseBody } from '../http/body.ts'
import { fieldAt } from '../json/fields.ts'
import { tryParseObject } from '../json/try-parse.ts'
import { getOwn, isJsonObject, type JsonObject } from '../json.ts'
import { MIB } from '../limits/units.ts'
import type { FetchInit, FetchResponse } from '../ports.ts'
import { wait, withTimeout } from '../timeout.ts'
import { getListItems } from './list.ts'
import { collectionPath, objectPath } from './path.ts'
import type { Collection } from './types.ts'

/** The owner of the fields that we apply. */
export const FIELD_MANAGER = 'countersign'

/** Objects in one page of a list: kubectl's default. */
const PAGE_SIZE = 500

/** One response, bytes: a page of unusually large Pods, 100 KB each, still fits. */
const MAX_RESPONSE_BYTES = 64 * MIB

/** One request, milliseconds: the API server's own default timeout. */
const REQUEST_TIMEOUT_MS = 60_000

/** Tries of a request that is throttled, and the longest wait between two, milliseconds. */
const MAX_TRIES = 5
const MAX_RETRY_AFTER_MS = 10_000

/** Sends one request to an API server, with its credentials. `path` includes the query. */
export type KubeTransport = (path: string, init: FetchInit) => Promise<FetchResponse>

/** An API server answered with an error. `status` is the HTTP status code. */
export class KubeStatusError extends AdmissionError {
  declare readonly status: number
  /** The `Warning` headers, as one text. */
  readonly warnings: string

  constructor(status: number, message: string, warnings = '') {
    super(status === 429 || status >= 500 ? 'CLUSTER_UNAVAILABLE' : 'CLUSTER_REFUSED', message, {
      status,
    })
    this.warnings = warnings
  }
}

/** True if the API server has answered 403. */
export function isForbidden(thrown: unknown): thrown is KubeStatusError {
  return thrown instanceof KubeStatusError && thrown.status === 403
}

export interface ListOptions {
  labelSelector?: string
  fieldSelector?: string
  /** Asks for PartialObjectMetadata, which is far smaller. */
  metadataOnly?: boolean
}

interface KubeRequest {
  method?: string
  path: string
  query?: Readonly<Record<string, string | undefined>>
  headers?: Readonly<Record<string, string>>
  body?: object
}

/**
 * Reads and writes the objects of one cluster. Every method throws `KubeStatusError` for an error
 * response, `CLUSTER_UNAVAILABLE` or `CLUSTER_RESPONSE_INVALID` otherwise, and `DEADLINE_EXCEEDED`
 * once the signal aborts.
 */
export class KubeClient {
  readonly #transport: KubeTransport
  readonly #signal: AbortSignal

  constructor(transport: KubeTransport, signal: AbortSignal) {
    this.#transport = transport
    this.#signal = signal
  }

  /** Undefined if there is no such object. */
  get(
    collection: Collection,
    name: string,
    { metadataOnly = false } = {},
  ): Promise<JsonObject | undefined> {
    const headers = metadataOnly ? { accept: METADATA } : {}
    return this.send({ path: objectPath(collection, name), headers }).then(
      ({ body }) => body,
      ifNotFound,
    )
  }

  /**
   * All objects, each passed through `keep` as its page arrives, so that only what the caller needs
   * stays in memory. A list that expires half-way starts again, once.
   */
  async list<T>(
    collection: Collection,
    keep: (item: JsonObject) => T,
    options: ListOptions = {},
  ): Promise<T[]> {
    try {
      return await this.#listPages(collection, keep, options)
    } catch (thrown) {
      if (!(thrown instanceof KubeStatusError && thrown.status === 410)) throw thrown
      return this.#listPages(collection, keep, options)
    }
  }

  /** Server-side apply. A `metadata.resourceVersion` in the object is a precondition (409). */
  async apply(
    collection: Collection,
    object: { metadata: { name: string } },
    { force = false, dryRun = false } = {},
  ): Promise<JsonObject> {
    const { body } = await this.send({
      method: 'PATCH',
      path: objectPath(collection, object.metadata.name),
      query: { fieldManager: FIELD_MANAGER, force: `${force}`, dryRun: dryRun ? 'All' : undefined },
      headers: { 'content-type': 'application/apply-patch+yaml' },
      body: object,
    })
    return body
  }

  /** The stored object, and the `Warning` headers as one text. */
  create(collection: Collection, object: object, { dryRun = false } = {}) {
    const query = { fieldManager: FIELD_MANAGER, dryRun: dryRun ? 'All' : undefined }
    return this.send({ method: 'POST', path: collectionPath(collection), query, body: object })
  }

  /** An object that is gone already is no error. */
  async delete(
    collection: Collection,
    name: string,
    preconditions: { uid?: string; resourceVersion?: string } = {},
  ): Promise<void> {
    const path = objectPath(collection, name)
    await this.send({ method: 'DELETE', path, body: { preconditions } }).catch(ifNotFound)
  }

  /** Sends any request. Only 429 is retried: the server has not acted on such a request. */
  async send(request: KubeRequest): Promise<{ body: JsonObject; warnings: string }> {
    const what = `${request.method ?? 'GET'} ${request.path}`
    for (let tries = 1; ; tries++) {
      const { response, text } = await this.#exchange(request, what)
      const { status, headers } = response
      if (status === 429 && tries < MAX_TRIES) {
        const seconds = Number.parseInt(headers.get('retry-after') ?? '', 10)
        const waitMs = Math.min(Number.isNaN(seconds) ? 1000 : seconds * 1000, MAX_RETRY_AFTER_MS)
        // An abort ends the next exchange.
        await wait(waitMs, this.#signal).catch(() => undefined)
        continue
      }
      const body = tryParseObject(text)
      const warnings = headers.get('warning') ?? ''
      if (status >= 200 && status < 300 && body !== undefined) return { body, warnings }
      // Only the API server's own 404 proves that an object is absent, not that of a proxy.
      if (body !== undefined && getOwn(body, 'kind') === 'Status')
        throw new KubeStatusError(
          status,
          `${what}: ${getOwn(body, 'message')} (${status})`,
          warnings,
        )
      const code = status >= 500 ? 'CLUSTER_UNAVAILABLE' : 'CLUSTER_RESPONSE_INVALID'
      throw new AdmissionError(code, `${what}: unexpected response (${status})`, { status })
    }
  }

  async #listPages<T>(
    collection: Collection,
    keep: (item: JsonObject) => T,
    { labelSelector, fieldSelector, metadataOnly }: ListOptions,
  ): Promise<T[]> {
    const path = collectionPath(collection)
    const headers = metadataOnly ? { accept: METADATA_LIST } : {}
    const kept: T[] = []
    let next: string | undefined
    do {
      const query = { limit: `${PAGE_SIZE}`, labelSelector, fieldSelector, continue: next }
      const { body } = await this.send({ path, query, headers })
      const items = getListItems(body)
      if (items === undefined)
        throw new AdmissionError('CLUSTER_RESPONSE_INVALID', `GET ${path}: the response is no list`)
      for (const item of items) if (isJsonObject(item)) kept.push(keep(item))
      const token = fieldAt(body, 'metadata', 'continue')
      next = typeof token === 'string' && token !== '' ? token : undefined
    } while (next !== undefined)
    return kept
  }

  async #exchange({ method = 'GET', path, query = {}, headers, body }: KubeRequest, what: string) {
    const search = new URLSearchParams()
    for (const [key, value] of Object.entries(query)) if (value) search.set(key, value)
    const run = async (signal: AbortSignal) => {
      const response = await this.#transport(search.size === 0 ? path : `${path}?${search}`, {
        method,
        headers: { accept: 'application/json', 'content-type': 'application/json', ...headers },
        ...(body && { body: JSON.stringify(body) }),
        redirect: 'manual',
        signal,
      })
      const reader = { signal, onBytes: () => undefined }
      const bytes = await readResponseBody(response, MAX_RESPONSE_BYTES, reader, {
        what,
        code: 'CLUSTER_RESPONSE_INVALID',
      })
      return { response, text: new TextDecoder().decode(bytes) }
    }
    try {
      return await withTimeout(
        this.#signal,
        REQUEST_TIMEOUT_MS,
        { what, code: 'CLUSTER_UNAVAILABLE' },
        run,
      )
    } catch (thrown) {
      throw toClusterError(thrown, what)
    }
  }
}

const METADATA = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1'
const METADATA_LIST = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1'

function ifNotFound(thrown: unknown): undefined {
  if (thrown instanceof KubeStatusError && thrown.status === 404) return undefined
  throw thrown
}

function toClusterError(thrown: unknown, what: string): unknown {
  if (thrown instanceof AdmissionError) return thrown
  const cause = thrown instanceof Error && thrown.cause instanceof Error ? thrown.cause : thrown
  const reason = cause instanceof Error ? cause.message : String(cause)
  return new AdmissionError('CLUSTER_UNAVAILABLE', `${what}: ${reason}`, { cause: thrown })
}
