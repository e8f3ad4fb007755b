import type { StoredVariable } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { KIB } from '#shared/limits/units.ts'

/** One response, bytes. A secret has at most 64 KiB, and JSON's escapes can triple that. */
export const MAX_SECRET_RESPONSE_BYTES = 256 * KIB

/** The SDK's attempts for one call. Its pauses double, so more would not fit into a review's deadline. */
export const SECRET_TRIES = 2

/** A secret or parameter. Several variables may be stored in one. */
export type Source = Pick<StoredVariable, 'service' | 'id' | 'region'>

export function describeSource({ service, id }: Source): string {
  return `${service === 'ssm' ? 'SSM parameter' : 'Secrets Manager secret'} ${id}`
}

/**
 * Why a source or a value in it cannot be read. `invalid`: it is missing or malformed. `denied`:
 * these AWS credentials cannot read it. `outage`: AWS gave no usable response.
 */
export type SecretFailure = 'invalid' | 'denied' | 'outage'

/** Its message never quotes what is stored. */
export class SecretError extends AdmissionError {
  readonly failure: SecretFailure

  constructor(failure: SecretFailure, message: string) {
    super('SECRET_UNAVAILABLE', message)
    this.failure = failure
  }
}
