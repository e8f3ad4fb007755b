import { describeAwsError, getErrorName, getStatus } from '#functions/adapters/aws/errors.ts'
import { AdmissionError } from '#shared/errors.ts'

/** With these errors, Lambda says that a version cannot start until somebody changes its settings. */
const CANNOT_START = [
  'CodeArtifactUserFailedException',
  'EC2AccessDeniedException',
  'EFSMountFailureException',
  'InvalidRuntimeException',
  'InvalidSecurityGroupIDException',
  'InvalidSubnetIDException',
  'InvalidZipFileException',
  'KMSAccessDeniedException',
  'KMSDisabledException',
  'KMSInvalidStateException',
  'KMSNotFoundException',
]

const EXPIRED = 'your AWS login has expired: log in again'
const WRONG_CLOCK = "this machine's clock differs from AWS's by more than five minutes: set it"

/** By the error's name: why AWS does not accept a login. All of them have the status 403 or 400. */
const LOGIN_ERRORS: Record<string, string> = {
  ExpiredToken: EXPIRED,
  ExpiredTokenException: EXPIRED,
  InvalidSignatureException: 'the AWS secret key does not belong to its access key: log in again',
  RequestExpired: WRONG_CLOCK,
  RequestTimeTooSkewed: WRONG_CLOCK,
  UnrecognizedClientException:
    'AWS does not know your access key or session token: log in again, and check the region',
}

/** Whether the version that was invoked cannot start, whoever calls it and however often. */
export function cannotStart(thrown: unknown): boolean {
  // Lambda reports a role that it cannot assume as if the caller lacked a right.
  return (
    CANNOT_START.includes(getErrorName(thrown)) || hasMessage(thrown, /cannot be assumed by Lambda/)
  )
}

/** Whether the same call may succeed in a few seconds. */
export function isTransient(thrown: unknown): boolean {
  if (cannotStart(thrown)) return false
  if (thrown instanceof AdmissionError && thrown.reason === 'timeout') return false
  // The SDK has taken the time from AWS's response, and signs the next call with that.
  if (Object(thrown).$metadata?.clockSkewCorrected === true) return true
  const { kind } = describeAwsError(thrown)
  // Lambda answers 409 while a function is pending, or while another change is in progress.
  return kind === 'throttled' || kind === 'unavailable' || getStatus(thrown) === 409
}

/** Says why a call failed, and what to do about it. */
export function describeLambdaError(thrown: unknown): string {
  // The SDK's credential providers have no error code for an expired session, only a message.
  if (thrown instanceof AdmissionError)
    return hasMessage(thrown.cause, /expired/i) ? EXPIRED : thrown.message
  if (hasMessage(thrown, /^Signature (expired|not yet current)/)) return WRONG_CLOCK
  const { kind, reason } = describeAwsError(thrown)
  const login = LOGIN_ERRORS[getErrorName(thrown)]
  if (login !== undefined) return login
  if (kind === 'config') return reason
  if (getStatus(thrown) === undefined) return `the call to Lambda failed: ${reason}`
  if (getStatus(thrown) === 403)
    return `Lambda ${reason}; allow that to the AWS credentials in your environment`
  if (kind === 'throttled')
    return `Lambda ${reason}; try again when the functions are less busy, or raise their concurrency`
  return isTransient(thrown) ? `Lambda ${reason}; try again in a few minutes` : `Lambda ${reason}`
}

function hasMessage(thrown: unknown, pattern: RegExp): boolean {
  return thrown instanceof Error && pattern.test(thrown.message)
}
