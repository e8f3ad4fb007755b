import { AdmissionError } from '#shared/errors.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { MAX_POLICY_BUNDLE_BYTES, POLICY_BUNDLE_TIMEOUT_MS } from '#shared/limits/policy-bundle.ts'
import { withTimeout } from '#shared/timeout.ts'

/** The error for a policy bundle that was fetched but is not acceptable. */
export function refused(reason: string): AdmissionError {
  return new AdmissionError('POLICY_BUNDLE_REFUSED', `policy bundle refused: ${reason}`)
}

/** The error for a policy bundle that could not be fetched or checked. */
export function unavailable(reason: string, cause?: unknown, status?: number): AdmissionError {
  return new AdmissionError('POLICY_BUNDLE_UNAVAILABLE', reason, { cause, status })
}

/** An error whose message starts with the source of the policy bundle. */
class SourceError extends AdmissionError {
  constructor(message: string, cause: unknown) {
    super('POLICY_BUNDLE_UNAVAILABLE', message, { cause })
  }
}

/**
 * Maps an error during a refresh to `POLICY_BUNDLE_REFUSED`, or to `POLICY_BUNDLE_UNAVAILABLE` with
 * the source named once.
 */
export function asBundleError(thrown: unknown, where: string): AdmissionError {
  if (thrown instanceof SourceError) return thrown
  if (!(thrown instanceof AdmissionError)) {
    // The platform's message may contain the URL with its query.
    return new SourceError(`${where}: connection failed${describeNetworkCode(thrown)}`, thrown)
  }
  const { code, message, reason } = thrown
  if (code !== 'POLICY_BUNDLE_REFUSED') return new SourceError(`${where}: ${message}`, thrown)
  return reason === 'too-large'
    ? refused(`${where} has more than ${MAX_POLICY_BUNDLE_BYTES} bytes`)
    : thrown
}

/** Reads a policy bundle within its timeout. Throws what `asBundleError` returns. */
export function readInTime<T>(
  signal: AbortSignal,
  where: string,
  read: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const run = (own: AbortSignal) =>
    read(own).catch((thrown: unknown) => {
      throw asBundleError(thrown, where)
    })
  return withTimeout(signal, POLICY_BUNDLE_TIMEOUT_MS, where, run).catch(
    (error: AdmissionError) => {
      // Only `withTimeout` still throws this code, and its message names the source already.
      throw error.code === 'DEADLINE_EXCEEDED' ? new SourceError(error.message, error) : error
    },
  )
}
