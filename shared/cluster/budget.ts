import pLimit from 'p-limit'
import { AdmissionError, type ErrorCode } from '../errors.ts'
import type { CallContext } from '../registry/fetch.ts'

/** Requests of one review to its cluster and of its policies that are under way at once, beside those to registries. */
const MAX_CONTEXT_CONCURRENCY = 2

/** Per-review limits on one kind of outbound call: to the API server, or by policies over HTTP. */
export interface CallLimits {
  /** Maximum number of requests, retries included. */
  calls: number
  /** Maximum total size of response bodies. */
  bytes: number
  /** The code thrown past a limit. Not a transient one: a retry would exceed the limit again. */
  code: ErrorCode
  /** Names the calls in the error message: `requests to the cluster`. */
  what: string
}

/** Counts one review's requests and bytes, and enforces its limits through `context`. */
export class CallBudget {
  readonly context: CallContext
  calls = 0
  #bytes = 0

  constructor(signal: AbortSignal, { calls, bytes, code, what }: CallLimits) {
    const limit = pLimit(MAX_CONTEXT_CONCURRENCY)
    this.context = {
      signal,
      limit: (run) => limit(run),
      onRequest: () => {
        if (this.calls >= calls) {
          throw new AdmissionError(code, `more than ${calls} ${what} for one review`)
        }
        this.calls++
      },
      onBytes: (count) => {
        this.#bytes += count
        if (this.#bytes > bytes) {
          throw new AdmissionError(code, `${what} gave more than ${bytes} bytes for one review`)
        }
      },
    }
  }
}
