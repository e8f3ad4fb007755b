import { fromUtf8 } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import type { CallContext } from '../http/context.ts'
import type { GuardedFetch, GuardedResponse } from '../http/fetch.ts'
import { measureMemory } from '../json/measure.ts'
import { estimateMemory, getOwn, isJsonObject, parseJson } from '../json.ts'
import { MAX_CLUSTER_ANSWER_BYTES } from '../limits/cluster.ts'
import { MIB } from '../limits/units.ts'
import { refusal, unusable } from './errors.ts'
import type { JsonRecord } from './types.ts'

export interface Api {
  /** The prefix of every path. */
  server: string
  fetch: GuardedFetch
  token: (signal: AbortSignal) => string | Promise<string>
  /** Memory for what one review keeps of the responses, bytes. */
  maxMemoryBytes: number
}

export interface ReadOptions {
  query?: URLSearchParams
  /** Replaces parts of the review's context for this request. */
  context?: Partial<CallContext>
  /** Gives what is kept of the body; all of it when absent. */
  select?: (body: JsonRecord) => JsonRecord
}

/** The response body or, for a NotFound Status, the name of the missing object. */
export interface Answer {
  body?: JsonRecord
  absent?: unknown
  bytes: number
}

/** Reads JSON from an API server for one review, and counts the memory that it takes. */
export class ApiReader {
  readonly context: CallContext
  readonly #api: Api
  #heldBytes = 0

  constructor(api: Api, context: CallContext) {
    this.#api = api
    this.context = context
  }

  /** Throws as `ClusterSession` does. */
  async read(path: string, options: ReadOptions = {}): Promise<Answer> {
    return this.#toAnswer(await this.#send(path, options), path, options)
  }

  async #send(path: string, { query, context }: ReadOptions): Promise<GuardedResponse> {
    const { server, fetch, token } = this.#api
    const authorization = `Bearer ${validToken(await token(this.context.signal))}`
    const url = new URL(server + (query === undefined ? path : `${path}?${query}`))
    const request = { url, accept: 'application/json', authorization }
    return fetch(
      { ...request, maxBytes: MAX_CLUSTER_ANSWER_BYTES },
      { ...this.context, ...context },
    )
  }

  async #toAnswer(
    response: GuardedResponse,
    path: string,
    { select }: ReadOptions,
  ): Promise<Answer> {
    const {
      status,
      body: { length: bytes },
    } = response
    if (status !== 200 && status !== 404) throw refusal(path, status)
    const text = readText(response, path)
    if (status === 200) return { body: await this.#hold(text, path, select), bytes }
    const body = parseObject(text, path)
    // A 404 from a proxy on the way does not prove that the object is absent.
    const isNotFoundStatus =
      getOwn(body, 'kind') === 'Status' && getOwn(body, 'reason') === 'NotFound'
    if (!isNotFoundStatus) throw unusable(path, 'it is 404, and not from an API server')
    const details = getOwn(body, 'details')
    return { absent: isJsonObject(details) ? getOwn(details, 'name') : undefined, bytes }
  }

  /** Reserves the most that parsing can take, and afterwards keeps only what the result takes. */
  async #hold(text: string, path: string, select = (body: JsonRecord) => body) {
    const { maxMemoryBytes } = this.#api
    const limit = `the limit of ${maxMemoryBytes / MIB} MiB of memory`
    const mostBytes = estimateMemory(text)
    if (mostBytes > maxMemoryBytes) {
      throw new AdmissionError(
        'CLUSTER_RESPONSE_INVALID',
        `GET ${path}: parsing the response would exceed ${limit}`,
        { reason: 'too-large' },
      )
    }
    const reservation = await this.context.memory?.reserve(mostBytes)
    const body = select(parseObject(text, path))
    const bytes = measureMemory(body)
    reservation?.shrink(bytes)
    this.#heldBytes += bytes
    if (this.#heldBytes <= maxMemoryBytes) return body
    throw new AdmissionError(
      'CLUSTER_REFUSED',
      `GET ${path}: the objects that policies read for this request exceed ${limit}; list one namespace, or select by labels`,
    )
  }
}

function readText({ headers, body, status }: GuardedResponse, path: string): string {
  if (!/^application\/json\s*(?:;|$)/i.test(headers.get('content-type') ?? '')) {
    throw unusable(
      path,
      status === 404 ? 'it is 404, and not from an API server' : 'it is not JSON',
    )
  }
  try {
    return fromUtf8(body)
  } catch {
    throw unusable(path, 'it is malformed JSON')
  }
}

function parseObject(text: string, path: string): JsonRecord {
  try {
    const value = parseJson(text)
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
