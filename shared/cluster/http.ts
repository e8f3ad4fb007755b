import { fromUtf8 } from '../bytes.ts'
import { withDoubles } from '../cel/doubles.ts'
import { AdmissionError } from '../errors.ts'
import type { CallContext } from '../http/context.ts'
import { sameCode } from '../http/errors.ts'
import { createGuardedFetch, type GuardedRequest } from '../http/fetch.ts'
import { withoutRedirects } from '../http/redirects.ts'
import { measureMemory } from '../json/measure.ts'
import {
  decodeJson,
  estimateMemory,
  goJson,
  isJsonObject,
  type JsonValue,
  setOwn,
} from '../json.ts'
import {
  MAX_HTTP_ANSWER_BYTES,
  MAX_HTTP_HEADER_CHARS,
  MAX_HTTP_HEADERS,
} from '../limits/cluster.ts'
import { MIB } from '../limits/units.ts'
import type { FetchPort, TrustingFetch } from '../ports.ts'
import { quote } from '../truncate.ts'
import type { HttpCall, HttpClient, JsonRecord } from './types.ts'

/** One request of a policy without an answer, milliseconds. */
const HTTP_CALL_TIMEOUT_MS = 5000

/** The memory for parsing one response, bytes: ordinary JSON of the largest size takes half. */
const MAX_HTTP_MEMORY_BYTES = 32 * MIB

export interface HttpOptions {
  fetch: FetchPort
  /** Makes a fetch that trusts a policy's CA bundle. Undefined where the platform cannot. */
  trusting?: TrustingFetch
  /** Epoch milliseconds. */
  now: () => number
  /** Hosts allowed over HTTPS, each exactly `host` or `host:port`. */
  allow: readonly string[]
  /** Hosts allowed over plain HTTP. */
  plainHttp: readonly string[]
  /** Whether namespaced policies may make requests too. */
  inNamespaces: boolean
  /** In [0, 1), for the jitter of retries; Math.random unless given. */
  random?: () => number
  /** Timeout of one call. Defaults to `HTTP_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
}

/**
 * The client behind `http.Get` and `http.Post`. It reaches only the operator's allowed hosts,
 * because a URL may be built from the object under review. Only same-origin redirects of a GET are
 * followed. 429 and 5xx are errors: a policy must not mistake an outage for "nothing found".
 */
export function createHttpClient(options: HttpOptions): HttpClient {
  const origins = new Set([
    ...options.allow.map((host) => new URL(`https://${host}`).origin),
    ...options.plainHttp.map((host) => new URL(`http://${host}`).origin),
  ])
  return {
    inNamespaces: options.inNamespaces,
    send: (call, context) => send(call, context, { ...options, origins }),
  }
}

async function send(
  call: HttpCall,
  context: CallContext,
  options: HttpOptions & { origins: ReadonlySet<string> },
): Promise<JsonValue> {
  const url = checkedUrl(call.url, options.origins)
  const fetch = await fetchFor(call, options)
  const guarded = createGuardedFetch({
    fetch: call.method === 'POST' ? withoutRedirects(fetch, 'HTTP_REFUSED') : fetch,
    codes: { ...sameCode('HTTP_UNAVAILABLE'), tooLarge: 'HTTP_REFUSED' },
    now: options.now,
    random: options.random ?? Math.random,
    addresses: {
      baseUrl: () => url,
      check: (next) => {
        if (next.origin !== url.origin) refuse(`${url.host} redirects to another host`)
      },
    },
    // A POST may not be idempotent, so it is never retried.
    ...(call.method === 'POST' ? { tries: 1 } : {}),
    callTimeoutMs: options.callTimeoutMs ?? HTTP_CALL_TIMEOUT_MS,
  })
  const { status, body } = await guarded({ url, ...contentOf(call) }, context)
  const mostBytes = estimateMemory(new TextDecoder().decode(body))
  if (mostBytes > MAX_HTTP_MEMORY_BYTES) {
    refuse(
      `parsing the response would exceed the limit of ${MAX_HTTP_MEMORY_BYTES / MIB} MiB of memory`,
    )
  }
  const reservation = await context.memory?.reserve(mostBytes)
  const answer = answerOf(status, body)
  reservation?.shrink(measureMemory(answer))
  return answer
}

function checkedUrl(text: string, origins: ReadonlySet<string>): URL {
  const url = URL.canParse(text) ? new URL(text) : refuse('not a URL')
  if (url.username !== '' || url.password !== '')
    refuse(`${url.host} has a user name or password in its URL`)
  if (!origins.has(url.origin)) {
    const shown = JSON.stringify(`${url.protocol}//${url.host}`.slice(0, 300))
    refuse(`${shown} is not among the hosts of http.allow (https) and http.plainHttp`)
  }
  return url
}

async function fetchFor({ ca }: HttpCall, { fetch, trusting }: HttpOptions): Promise<FetchPort> {
  if (ca === '') return fetch
  return trusting === undefined
    ? refuse('this platform does not support custom CA bundles')
    : trusting(ca)
}

function contentOf(call: HttpCall): Pick<GuardedRequest, 'headers' | 'post' | 'maxBytes'> {
  const headers = headersOf(call.headers)
  const maxBytes = MAX_HTTP_ANSWER_BYTES
  if (call.method === 'GET') return { headers, maxBytes }
  const body = goJson(call.body ?? null)
  return { post: { headers: { 'content-type': 'application/json', ...headers }, body }, maxBytes }
}

/** Transport-level headers, which policies may not set. */
const RESERVED_HEADERS =
  /^(?:host|connection|content-length|transfer-encoding|te|trailer|upgrade|expect|keep-alive|proxy-.*)$/

function headersOf(given: JsonValue): Record<string, string> {
  const entries = Object.entries(isJsonObject(given) ? given : {})
  if (entries.length > MAX_HTTP_HEADERS) refuse(`more than ${MAX_HTTP_HEADERS} headers`)
  return Object.fromEntries(
    entries.map(([key, value]) => {
      const name = key.toLowerCase()
      const isName = /^[a-z0-9!#$%&'*+.^_`|~-]{1,100}$/.test(name) && !RESERVED_HEADERS.test(name)
      // The value stays out of the message: it may be a token.
      const isValue =
        typeof value === 'string' &&
        value.length <= MAX_HTTP_HEADER_CHARS &&
        /^[\t\x20-\x7e]*$/.test(value)
      if (!isName || !isValue) refuse(`header ${quote(key)} is invalid`)
      return [name, String(value)]
    }),
  )
}

/** Kyverno's shape: the members of a JSON object and `statusCode`, else `body` and `statusCode`. */
function answerOf(status: number, bytes: Uint8Array): JsonValue {
  const json = jsonIn(bytes)
  const body = json === undefined ? textOf(bytes) : withDoubles(json)
  const answer: JsonRecord = {}
  for (const [key, member] of Object.entries(isJsonObject(body) ? body : { body })) {
    setOwn(answer, key, member)
  }
  answer.statusCode = status
  return answer
}

function jsonIn(bytes: Uint8Array): JsonValue | undefined {
  try {
    return decodeJson(bytes)
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

function textOf(bytes: Uint8Array): string {
  try {
    return fromUtf8(bytes)
  } catch {
    return refuse('the response is not UTF-8 text')
  }
}

function refuse(message: string): never {
  throw new AdmissionError('HTTP_REFUSED', message)
}
