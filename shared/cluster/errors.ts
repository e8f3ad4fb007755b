import { AdmissionError, type ErrorCode } from '../errors.ts'

/** The guarded fetch throws registry codes; these tables map them to cluster and HTTP codes. */
const CLUSTER_CODES: Partial<Record<ErrorCode, ErrorCode>> = {
  REGISTRY_UNREACHABLE: 'CLUSTER_UNAVAILABLE',
  REGISTRY_THROTTLED: 'CLUSTER_UNAVAILABLE',
  REGISTRY_TOO_LARGE: 'CLUSTER_RESPONSE_INVALID',
  REGISTRY_RESPONSE_INVALID: 'CLUSTER_RESPONSE_INVALID',
}
const HTTP_CODES: Partial<Record<ErrorCode, ErrorCode>> = {
  REGISTRY_UNREACHABLE: 'HTTP_UNAVAILABLE',
  REGISTRY_THROTTLED: 'HTTP_UNAVAILABLE',
  REGISTRY_TOO_LARGE: 'HTTP_REFUSED',
  REGISTRY_RESPONSE_INVALID: 'HTTP_REFUSED',
}

/** Gives an error of the guarded fetch its `CLUSTER_*` code. Other errors pass through. */
export function asClusterError(thrown: unknown): unknown {
  return recoded(thrown, CLUSTER_CODES)
}

/** Gives an error of the guarded fetch its `HTTP_*` code. Other errors pass through. */
export function asHttpError(thrown: unknown): unknown {
  return recoded(thrown, HTTP_CODES)
}

function recoded(thrown: unknown, codes: Partial<Record<ErrorCode, ErrorCode>>): unknown {
  if (!(thrown instanceof AdmissionError)) return thrown
  const code = codes[thrown.code]
  return code === undefined ? thrown : new AdmissionError(code, thrown.message, { cause: thrown })
}

/** The error for an unexpected HTTP status. It omits the body, which may name the token's user. */
export function refusal(path: string, status: number): AdmissionError {
  const reasons: Readonly<Record<number, string>> = {
    400: 'the API server rejected the request',
    401: 'the API server does not accept the token',
    403: 'the token has no RBAC permission to read this',
  }
  const reason = reasons[status] ?? 'unexpected response'
  return new AdmissionError('CLUSTER_REFUSED', `GET ${path}: ${reason} (${status})`)
}

/** The error for a response that no API server would send. */
export function unusable(path: string, why: string): AdmissionError {
  return new AdmissionError('CLUSTER_RESPONSE_INVALID', `GET ${path}: unexpected response: ${why}`)
}

/** The error for a path that the API server does not serve. */
export function unknownResource(path: string): AdmissionError {
  return new AdmissionError('CLUSTER_REFUSED', `GET ${path}: the cluster has no such resource`)
}

/** True for the error of a response that is larger than one may be. */
export function isTooLarge(thrown: unknown): boolean {
  const cause = thrown instanceof AdmissionError ? thrown.cause : undefined
  return cause instanceof AdmissionError && cause.code === 'REGISTRY_TOO_LARGE'
}
