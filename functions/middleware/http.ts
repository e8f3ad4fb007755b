import type { Hono } from 'hono/tiny'
import type { ClientCertificate } from '#functions/adapters/ports.ts'
import type { WaitUntil } from '#functions/events/emit.ts'
import type { Bytes } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { InstanceState } from '#shared/engine/instance.ts'
import type { AdmissionError } from '#shared/errors.ts'

// Node implements `Request`, `Response` and their streams in JavaScript: loading them doubles a cold
// start, and using them doubles a review. Hono needs neither, so the apps take a request-like object
// and return a plain reply. Handlers therefore use `respond` instead of `c.json` and `c.text`, and
// `c.env.body` instead of `c.req.text`.

/** The members of `Request` that the apps read. */
export interface RequestLike {
  method: string
  /** Absolute and normalised, as `URL` writes it. */
  url: string
  /** Takes lower-case names. Repeated headers are joined with commas. */
  headers: { get(name: string): string | null | undefined }
}

/**
 * Passes a body's chunks to `take`, until the body ends, `take` returns false or the signal fires.
 * Rejects if the connection closes first.
 */
export type BodySource = (
  take: (chunk: Uint8Array) => boolean,
  signal: AbortSignal,
) => Promise<void>

/** Hono's `c.env`: the runtime passes these with each request. */
export interface Bindings {
  /** A source is read only after the caller has authenticated. */
  body: string | Bytes | BodySource
  /** The source address, from the connection or the platform; never from a header that callers can write. */
  address?: string | undefined
  /** Reads the client certificate that the connection or the platform has verified. Never throws. */
  certificate?: (() => ClientCertificate | undefined) | undefined
  /** Set only by `checkDirectly`: the platform has authenticated the caller, who needs no token. */
  trustedCaller?: boolean | undefined
  /** The milliseconds that the platform still grants this invocation. */
  remainingMs?: (() => number) | undefined
  /** The time spent before the request reached this app. */
  waitedMs?: number | undefined
  /** Set if there are no valid policies: the review fails with this error, unevaluated. */
  refused?: AdmissionError | undefined
  /** Set if no policy bundle has been loaded, so that the embedded policies stand in for it. */
  isFallback?: boolean | undefined
  /** Why the latest attempt to load a policy bundle has failed. */
  bundleError?: AdmissionError | undefined
  /** The sequence of the policy bundle whose policies answer this request. */
  sequence?: number | undefined
  /** When that bundle expires, epoch milliseconds. */
  expiresAt?: number | undefined
  /** Set by `dev`, to its config as it was before `dev` added its own token and sealing key. */
  devSettings?: Config | undefined
  /** Set if `/readyz` should fail, to the reason. */
  notReady?: string | undefined
  /** Registers background work with the runtime. If absent, the work runs detached. */
  waitUntil?: WaitUntil | undefined
  /** Runs work once the reply has been sent. A runtime that may be frozen by then does not set it. */
  defer?: ((work: () => void) => void) | undefined
}

/** Runs work that the caller need not wait for: after the reply if the runtime can, or else now. */
export function afterReply({ defer }: Bindings, work: () => void): void {
  if (defer === undefined) work()
  else defer(work)
}

/** The Hono environment of an app or middleware with these context variables. */
export interface Env<Variables extends object = object> {
  Bindings: Bindings
  Variables: Variables
}

export interface Reply {
  status: number
  /** By lower-case name. */
  headers: Readonly<Record<string, string>>
  body: string
}

/** A Hono app as the runtimes call it. */
export interface App {
  /** Never rejects. */
  fetch(request: RequestLike, bindings: Bindings): Promise<Reply>
  /** Returns the policies and ports with which a review would be answered now. */
  getInstance?(): InstanceState | undefined
}

/** Adapts a Hono app whose handlers all use `respond`. The runtime omits the body for HEAD. */
export function toApp(hono: Hono<Env>): App {
  return {
    async fetch(request, bindings) {
      const { method, url, headers } = request
      // Hono also routes HEAD as GET, but builds a `Response` for it.
      const routed = method === 'HEAD' ? { method: 'GET', url, headers } : request
      try {
        return (await hono.fetch(routed as Request, bindings)) as unknown as Reply
      } catch {
        // Hono passes only instances of `Error` to `onError`.
        return INTERNAL_ERROR
      }
    },
  }
}

/** Returns a plain reply from a handler. Hono passes it on without reading it. */
export function respond(reply: Reply): Response {
  return reply as unknown as Response
}

const TEXT_HEADERS = { 'content-type': 'text/plain; charset=utf-8' }
const JSON_HEADERS = { 'content-type': 'application/json' }

export function textReply(status: number, body: string): Reply {
  return { status, headers: TEXT_HEADERS, body }
}

export function jsonReply(body: string): Reply {
  return { status: 200, headers: JSON_HEADERS, body }
}

/** Unknown paths and failed authentication get this same response, so that it reveals nothing. */
export const NOT_FOUND: Reply = { status: 404, headers: {}, body: '' }

export const INTERNAL_ERROR = textReply(500, 'internal error\n')
