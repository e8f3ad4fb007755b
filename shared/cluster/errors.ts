import { AdmissionError } from '../errors.ts'

/** The error for an unexpected HTTP status. It omits the body, which may name the token's user. */
export function refusal(path: string, status: number): AdmissionError {
  const reasons: Readonly<Record<number, string>> = {
    400: 'the API server rejected the request',
    401: 'the API server does not accept the token',
    403: 'the token has no RBAC permission to read this',
  }
  const reason = reasons[status] ?? 'unexpected response'
  return new AdmissionError('CLUSTER_REFUSED', `GET ${path}: ${reason} (${status})`, { status })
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
  return thrown instanceof AdmissionError && thrown.reason === 'too-large'
}
