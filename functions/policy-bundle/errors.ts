import { AdmissionError } from '#shared/errors.ts'
import { describeNetworkCode } from '#shared/http/errors.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'

/** The error for a policy bundle that was fetched but is not acceptable. */
export function refused(reason: string): AdmissionError {
  return new AdmissionError('POLICY_BUNDLE_REFUSED', `policy bundle refused: ${reason}`)
}

/** The error for a policy bundle that could not be fetched or checked. */
export function unavailable(reason: string, cause?: unknown): AdmissionError {
  return new AdmissionError('POLICY_BUNDLE_UNAVAILABLE', reason, { cause })
}

/**
 * Maps an error during a refresh to `POLICY_BUNDLE_REFUSED`, or to `POLICY_BUNDLE_UNAVAILABLE` with
 * the source named once.
 */
export function asBundleError(thrown: unknown, where: string): AdmissionError {
  if (!(thrown instanceof AdmissionError)) {
    // The platform's message may contain the URL with its query.
    return unavailable(`${where}: connection failed${describeNetworkCode(thrown)}`, thrown)
  }
  const { code, message } = thrown
  if (code === 'POLICY_BUNDLE_REFUSED') return thrown
  if (code === 'REGISTRY_TOO_LARGE') {
    return refused(`${where} has more than ${MAX_POLICY_BUNDLE_BYTES} bytes`)
  }
  return unavailable(message.startsWith(`${where}: `) ? message : `${where}: ${message}`, thrown)
}
