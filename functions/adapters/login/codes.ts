import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import { type CallCodes, sameCode } from '#shared/http/errors.ts'
import { REGISTRY_CODES } from '#shared/registry/errors.ts'

/** The codes of a login's failures, which are those of the service that the login is for. */
export interface LoginCodes extends CallCodes {
  /** The provider does not accept the credentials. */
  refused: ErrorCode
  forbiddenAddress: ErrorCode
}

export const REGISTRY_LOGIN_CODES: LoginCodes = {
  ...REGISTRY_CODES,
  refused: 'REGISTRY_UNAUTHORIZED',
  forbiddenAddress: 'REGISTRY_FORBIDDEN_ADDRESS',
}

export const KMS_LOGIN_CODES: LoginCodes = {
  ...sameCode('KMS_UNAVAILABLE'),
  refused: 'KMS_REFUSED',
  forbiddenAddress: 'KMS_UNAVAILABLE',
}

export function isRefusedLogin(thrown: unknown): thrown is AdmissionError {
  const refusals = [REGISTRY_LOGIN_CODES.refused, KMS_LOGIN_CODES.refused]
  return thrown instanceof AdmissionError && refusals.includes(thrown.code)
}
