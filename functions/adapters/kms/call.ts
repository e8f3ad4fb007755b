import { AdmissionError } from '#shared/errors.ts'
import { MAX_TRIES } from '#shared/limits/registry.ts'
import { wait, withTimeout } from '#shared/timeout.ts'

/** Wait before the second try of a KMS call, milliseconds, up to half of it again as jitter: the SDK's own is ten times that. */
const KMS_BACKOFF_MS = 40

export interface KmsCall<T> {
  /** For messages: `KMS GetPublicKey of alias/release in eu-central-1`. */
  doing: string
  /** The request's signal. */
  signal: AbortSignal
  /** The timeout of one attempt. */
  timeoutMs: number
  send: (signal: AbortSignal) => Promise<T>
  describe(thrown: unknown): KmsFailure
}

/**
 * Calls a key service. Throttling, server errors and failed connections are retried once after a
 * short wait; timeouts are not. Throws `KMS_REFUSED`, `KMS_UNAVAILABLE`, or `DEADLINE_EXCEEDED` if
 * the request was aborted.
 */
export async function callKms<T>(call: KmsCall<T>): Promise<T> {
  const { signal } = call
  for (let tries = 1; ; tries++) {
    try {
      return await withTimeout(signal, call.timeoutMs, call.doing, call.send, timedOut)
    } catch (thrown) {
      const { error, retry } = toDiagnostic(thrown, call)
      if (!retry || tries >= MAX_TRIES) throw error
      // If the request ends during the pause, the next try reports it.
      await wait(KMS_BACKOFF_MS * (1 + Math.random() / 2), signal).catch(() => undefined)
    }
  }
}

/** The platform's own error for a timeout, which `describe` knows by its name. */
export function timedOut(): Error {
  return new DOMException('The operation was aborted due to timeout', 'TimeoutError')
}

function toDiagnostic(
  thrown: unknown,
  { doing, signal, describe }: KmsCall<unknown>,
): { error: AdmissionError; retry: boolean } {
  if (signal.aborted) {
    const error = new AdmissionError('DEADLINE_EXCEEDED', `${doing}: no time left`, {
      cause: thrown,
    })
    return { error, retry: false }
  }
  const { code, reason, retry } = describe(thrown)
  return { error: new AdmissionError(code, `${doing}: ${reason}`, { cause: thrown }), retry }
}

/** What an error of a key service means: the code, the reason in words, and whether a second try may help. */
export interface KmsFailure {
  code: 'KMS_REFUSED' | 'KMS_UNAVAILABLE'
  reason: string
  retry: boolean
}

export function unavailable(reason: string, retry: boolean): KmsFailure {
  return { code: 'KMS_UNAVAILABLE', reason, retry }
}

/** Starts the message of a failed login with `doing`. A wrong setting and a deadline stay as they are. */
export function toLoginError(thrown: unknown, doing: string): unknown {
  if (!(thrown instanceof AdmissionError) || !thrown.code.startsWith('KMS_')) return thrown
  return new AdmissionError(thrown.code, `${doing}: ${thrown.message}`, { cause: thrown })
}
