import type { Phase } from '../../admission/response.ts'
import type { JsonObject } from '../../json.ts'

/** One HTTP request of the API server to a webhook. Redirects and retries are calls of their own. */
export interface HookCall {
  webhook: string
  configuration: string
  phase: Phase
  round: 0 | 1
  /** With `?timeout=`. For a Service, `https://<name>.<namespace>.svc:<port>/<path>`. */
  url: string
  isService: boolean
  /** Base64 of PEM; empty for the system's roots. */
  caBundle: string
  sideEffects: string
  /** The AdmissionReview to POST. Absent for the GET that follows a 301, 302 or 303. */
  review?: JsonObject
  /** How long the API server still waits. */
  timeoutMs: number
}

export type HookReply = {
  /** Who answered, for the trace: `scripted`, `recorded`, `HTTPS`. */
  by: string
  /** A merge patch that another client applied to the stored object during the call. */
  concurrentChange?: JsonObject
} & (
  | {
      type: 'response'
      status: number
      /** Names in lower case. */
      headers: Readonly<Record<string, string>>
      body: string
      ms: number
    }
  /** No response, in Go's words: `EOF`, `dial tcp …: connect: connection refused`. */
  | { type: 'failure'; message: string; ms: number }
  | { type: 'timeout' }
  /** This webhook cannot be called. The chain continues, but cannot end with `admitted`. */
  | { type: 'unknown'; reason: string }
)

/**
 * Handles webhook calls in place of the network, and never throws. The chain's clock advances by
 * the `ms` of a reply; a reply that reaches `timeoutMs` is a timeout.
 */
export type WebhookClient = (call: HookCall) => Promise<HookReply>
