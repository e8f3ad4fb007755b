import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import { readResponseBody, readStart } from '#shared/http/body.ts'
import { MAX_AWS_CREDENTIALS_BYTES } from '#shared/limits/aws.ts'
import { MAX_ERROR_BYTES } from '#shared/limits/registry.ts'
import type { FetchPort } from '#shared/ports.ts'
import { withTimeout } from '#shared/timeout.ts'

/**
 * Timeout of a request for role credentials, milliseconds. The SDK would wait a minute, and all
 * calls of a client wait for that one request.
 */
export const AWS_CREDENTIALS_TIMEOUT_MS = 3000

/** The members that are used of the SDK's HttpRequest. */
interface SignedRequest {
  method: string
  protocol: string
  hostname: string
  port?: number
  /** Escaped already. */
  path: string
  query?: Record<string, string | string[] | null>
  headers: Record<string, string>
  body?: string | Bytes
}

/** How the responses of one service are read. */
export interface ResponseRules {
  /** The largest body of a successful response. */
  maxResponseBytes: number
  /** The code of the error for a larger one. Defaults to `HTTP_UNAVAILABLE`. */
  tooLarge?: ErrorCode
  /** True for S3, whose client takes a body only as a stream. */
  streams?: true
}

/** The response headers that the SDK acts on. A FetchPort cannot list the others. */
const RESPONSE_HEADERS = [
  'age',
  'content-type',
  'date',
  'etag',
  'retry-after',
  'x-amz-retry-after',
  'x-amzn-errortype',
]

/**
 * The SDK's request handler on a FetchPort, so that AWS is called as every other host is: through
 * the same proxy, with bounded bodies and without following redirects. Without `rules`, it is for
 * the SDK's own requests for credentials, to STS or SSO.
 */
export function createRequestHandler(fetch: FetchPort, rules?: ResponseRules) {
  return {
    async handle(request: SignedRequest, { abortSignal }: { abortSignal?: unknown } = {}) {
      if (rules && abortSignal instanceof AbortSignal)
        return send(fetch, request, rules, abortSignal)
      return withTimeout(
        new AbortController().signal,
        AWS_CREDENTIALS_TIMEOUT_MS,
        { what: request.hostname, code: 'HTTP_UNAVAILABLE' },
        (signal) => send(fetch, request, { maxResponseBytes: MAX_AWS_CREDENTIALS_BYTES }, signal),
      )
    },
  }
}

async function send(
  fetch: FetchPort,
  request: SignedRequest,
  { maxResponseBytes, tooLarge = 'HTTP_UNAVAILABLE', streams }: ResponseRules,
  signal: AbortSignal,
) {
  // The fetch sets these two itself, to the values that were signed.
  const { host: _, 'content-length': __, ...headers } = request.headers
  const { method, body, hostname } = request
  try {
    signal.throwIfAborted()
    const response = await fetch(getUrl(request), {
      method,
      headers,
      ...(body !== undefined && { body }),
      redirect: 'manual',
      signal,
    })
    const reader = { signal, onBytes() {} }
    const bytes =
      response.status < 300
        ? await readResponseBody(response, maxResponseBytes, reader, {
            what: hostname,
            code: tooLarge,
          })
        : await readStart(response, MAX_ERROR_BYTES, reader)
    const received = RESPONSE_HEADERS.map((name) => [name, response.headers.get(name)])
    return {
      response: {
        statusCode: response.status,
        headers: Object.fromEntries(received.filter(([, value]) => value !== null)),
        body: streams ? new Blob([bytes]).stream() : bytes,
      },
    }
  } catch (cause) {
    if (cause instanceof AdmissionError || signal.aborted) throw cause
    // Each runtime reports a failed connection in its own way, and the SDK knows only some of them.
    throw Object.assign(new TypeError('fetch failed', { cause }), { $retryable: {} })
  }
}

function getUrl({ protocol, hostname, port, path, query = {} }: SignedRequest): string {
  const pairs = Object.entries(query).flatMap(([name, values]) =>
    [values].flat().map((value) => [name, value ?? ''].map(encodeURIComponent).join('=')),
  )
  const search = pairs.length === 0 ? '' : `?${pairs.join('&')}`
  return `${protocol}//${hostname}${port === undefined ? '' : `:${port}`}${path}${search}`
}
