import { readCertificate } from '#functions/adapters/certificate-node.ts'
import { type App, INTERNAL_ERROR, type Reply, textReply } from '#functions/middleware/http.ts'
import type { Bytes } from '#shared/bytes.ts'
import { fromBase64 } from '#shared/bytes.ts'
import { atMost } from '#shared/timeout.ts'

/** How long Lambda delays a response to deliver events, milliseconds. Nothing runs after it. */
const EVENT_HOLD_MS = 200

/**
 * A cap on the time that an event is taken to have waited before the handler ran, milliseconds. An
 * instance's first event has waited for the cold start, and later ones only for delivery. Without
 * the cap, a replayed event or a wrong clock would leave reviews with no time.
 */
const MAX_WAIT_MS = { first: 5000, later: 1000 }

/** The fields we use of an HTTP API event (payload 2.0); Function URLs send the same. */
export interface HttpEvent {
  version?: string
  rawPath?: string
  rawQueryString?: string
  headers?: Record<string, string | undefined>
  requestContext?: {
    stage?: string
    /** When the request reached AWS, epoch milliseconds. */
    timeEpoch?: number
    http?: { method?: string; sourceIp?: string }
    /** Set on mutual TLS domains, after API Gateway has checked it against the trust store. */
    authentication?: { clientCert?: { clientCertPem?: string } } | null
  }
  body?: string | null
  isBase64Encoded?: boolean
}

export interface HttpResult {
  statusCode: number
  headers: Record<string, string>
  body: string
  isBase64Encoded: false
}

export interface InvocationContext {
  getRemainingTimeInMillis?: () => number
}

export type LambdaHandler = (event: HttpEvent, context: InvocationContext) => Promise<HttpResult>

/**
 * A Lambda handler around an app. The body goes to the app as the text the event carries. Never
 * throws: a malformed event gets 400 and an internal error 500.
 */
export function toLambdaHandler(app: App, now: () => number = Date.now): LambdaHandler {
  let maxWaitMs = MAX_WAIT_MS.first
  return async (event, context) => {
    const waitedMs = Math.min(getWaitedMs(event, now()), maxWaitMs)
    maxWaitMs = MAX_WAIT_MS.later
    const method = event?.requestContext?.http?.method
    if (event?.version !== '2.0' || method === undefined) {
      return toResult(textReply(400, 'not an HTTP API or Function URL event\n'))
    }
    const work: { done: Promise<void>; leftMs: number }[] = []
    try {
      const headers = { get: (name: string) => getHeader(event, name) }
      const request = { method, url: getUrl(event), headers }
      const reply = await app.fetch(request, {
        body: getBody(event),
        address: event.requestContext?.http?.sourceIp,
        certificate: () => {
          const pem = event.requestContext?.authentication?.clientCert?.clientCertPem
          return typeof pem === 'string' ? readCertificate(pem) : undefined
        },
        remainingMs: () => context.getRemainingTimeInMillis?.() ?? Number.POSITIVE_INFINITY,
        waitedMs,
        waitUntil: (done, leftMs) => work.push({ done, leftMs }),
      })
      await Promise.all(work.map(({ done, leftMs }) => waitBriefly(done, leftMs)))
      return toResult(method === 'HEAD' ? { ...reply, body: '' } : reply)
    } catch {
      // The app handles its own errors. This is a last resort and never admits.
      return toResult(INTERNAL_ERROR)
    }
  }
}

/**
 * Returns how long ago the request reached AWS. That time counts against the API server's timeout.
 */
function getWaitedMs(event: HttpEvent, now: number): number {
  const arrivedAt = event?.requestContext?.timeEpoch
  return typeof arrivedAt === 'number' && arrivedAt < now ? now - arrivedAt : 0
}

/** Delays the response briefly for background work, as Lambda freezes the process afterwards. */
function waitBriefly(done: Promise<void>, leftMs: number): Promise<void> {
  return atMost(done, Math.max(0, Math.min(leftMs, EVENT_HOLD_MS)))
}

function getUrl(event: HttpEvent): string {
  const query = event.rawQueryString ? `?${event.rawQueryString}` : ''
  return new URL(`https://lambda${getPath(event)}${query}`).href
}

/** AWS writes names in lower case, but an event that was made by hand may not. */
function getHeader({ headers }: HttpEvent, name: string): string | undefined {
  const value =
    headers?.[name] ??
    Object.entries(headers ?? {}).find(([key]) => key.toLowerCase() === name)?.[1]
  return typeof value === 'string' ? value.trim() : undefined
}

/** The path without the name of the stage, which HTTP APIs put in front unless it is `$default`. */
function getPath({ rawPath = '/', requestContext }: HttpEvent): string {
  const stage = requestContext?.stage
  const path = rawPath.startsWith('/') ? rawPath : `/${rawPath}`
  return stage && stage !== '$default' && path.startsWith(`/${stage}/`)
    ? path.slice(stage.length + 1)
    : path
}

function getBody({ body, isBase64Encoded }: HttpEvent): string | Bytes {
  if (!isBase64Encoded) return body ?? ''
  // Map invalid base64 to invalid UTF-8, so that the app reports a malformed body.
  return fromBase64(body ?? '') ?? new Uint8Array([0xff])
}

function toResult({ status, headers, body }: Reply): HttpResult {
  return { statusCode: status, headers: { ...headers }, body, isBase64Encoded: false }
}
