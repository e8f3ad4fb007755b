import type { AdmissionError, ErrorCause } from '../../errors.ts'

/** Why a policy did not pass: it has `rejected` the object, or an error kept it from a verdict. */
export type FailureCause = 'rejected' | ErrorCause

export function isNotFound(cause: FailureCause): cause is 'tag-not-found' | 'digest-not-found' {
  return cause === 'tag-not-found' || cause === 'digest-not-found'
}

/** What is wrong with an image. With neither an error nor a reason, the policy's message says it. */
export interface ImageFailure {
  image: string
  attestor?: string | undefined
  attestation?: string | undefined
  /** The error that prevented a verdict. */
  error?: AdmissionError | undefined
  reason?: string
  /** The image lacks a valid signature or attestation of the attestor. */
  isUnsigned?: true
}
