import type { ClientCertificate } from '#functions/adapters/ports.ts'
import type { AfterAnswer } from '#functions/events/types.ts'
import type { Bytes } from '#shared/bytes.ts'
import type { AdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'
import { logFault } from './fault.ts'

// HTTP as the door sees it. These are plain values because Node builds `Request`, `Response` and
// their streams in JavaScript: loading them doubles a cold start, and using them doubles a review.

/**
 * Gives a body's chunks to `take`, until the body ends, `take` returns false or the signal fires.
 * Rejects if the body breaks off.
 */
export type BodySource = (
  take: (chunk: Uint8Array) => boolean,
  signal: AbortSignal,
) => Promise<void>

/** What an adapter knows about a request beyond the HTTP message. */
export interface Transport {
  /** Source address, from the connection or the platform; never from a header that callers can write. */
  address?: string | undefined
  /** Reads the client certificate, if the connection or the platform has checked one; never from a header. Never throws. */
  certificate?: (() => ClientCertificate | undefined) | undefined
  /** Milliseconds the platform still grants this invocation. */
  remainingMs?: (() => number) | undefined
  /** Time already spent before the request reached this app. */
  waitedMs?: number | undefined
  /** Set where no valid policies are at hand: the review fails with this error, unevaluated. */
  refused?: AdmissionError | undefined
  /** Registers background work with the runtime. If absent, the work runs detached. */
  afterAnswer?: AfterAnswer | undefined
}

/** A request. */
export interface Incoming extends Transport {
  method: string
  /** Absolute and normalised, as `URL` writes it. */
  url: string
  /** By lower-case name. Repeated headers are joined with commas. */
  header(name: string): string | undefined
  /** A source is read only for callers who have authenticated. */
  body: string | Bytes | BodySource
}

/** A response. */
export interface Reply {
  status: number
  /** By lower-case name. */
  headers: Readonly<Record<string, string>>
  body: string
}

/** Answers requests. */
export interface App {
  /** Never rejects. */
  answer(incoming: Incoming): Promise<Reply>
  /** Loads the code that its first review will need. Calls nobody. */
  loadAhead?(): Promise<unknown>
  /**
   * Fetches the policy bundle if that is due, for a server that has time between requests.
   * Undefined if the app follows none.
   */
  refresh?(): Promise<BundleState | undefined> | undefined
}

/** Where an app that follows policy bundles stands. */
export interface BundleState {
  /** False while it has nothing to decide with. */
  hasPolicies: boolean
  /** Of the policy bundle in use, if there is one. */
  sequence: number | undefined
  /** The last successful refresh, or else the start. Epoch milliseconds. */
  confirmedAt: number
}

const TEXT = { 'content-type': 'text/plain; charset=utf-8' }

/** A plain-text response. */
export function textReply(status: number, body: string): Reply {
  return { status, headers: TEXT, body }
}

/** Logs an internal fault and responds with 500. */
export function faultReply(thrown: unknown, log: LogPort): Reply {
  logFault(log, thrown, 'answering')
  return textReply(500, 'internal error\n')
}
