import { hasFault } from '../../cel/fault.ts'
import type { AdmissionError, ErrorCode, FailedCall } from '../../errors.ts'
import { MAX_RECORDED, MAX_RECORDED_CHARS } from '../../limits/events.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../../policy/types.ts'
import { truncate } from '../../truncate.ts'
import { hideCredentials } from '../../url-credentials.ts'
import { listFailureCauses } from '../failures/causes.ts'
import type { Finding } from '../finding.ts'
import { type FailureCause, isNotFound } from './failure.ts'

/** Errors that one policy's record lists, which is as many as its message reports. */
const MAX_RECORDED_ERRORS = 3

/** An error without its message. */
export interface RecordedError extends Omit<FailedCall, 'mirror' | 'others'> {
  code: ErrorCode
}

/** One policy's result, as the log and an explained response have it. */
export interface PolicyRecord
  extends Pick<Finding, 'exceptions' | 'unjudged' | 'mutated' | 'mutatesAgain' | 'breaksPin'> {
  /** `name`, or `namespace/name` of a namespaced policy. */
  policy: string
  /** Absent for an image policy. */
  kind?: CompiledPolicy['kind']
  autogen?: CompiledPolicy['autogen']
  status: Finding['status'] | 'failed-open'
  message?: string
  /** The outside calls that kept the policy from a verdict. */
  errors?: RecordedError[]
  /**
   * The seal does not list the policy, an expression read a field that the object lacks, the policy
   * fails by name beside a registry's error, or the only errors are faults of the images.
   */
  cause?: 'not-sealed' | 'missing-field' | 'rejected-by-name' | ImageFault
}

/**
 * Errors that prevent a verdict as an outage does, but are caused by the image. Only the Pod's
 * author or the image's publisher can fix them, so they raise no alarm.
 */
export const IMAGE_FAULTS = ['image-not-found', 'image-refused', 'signature-unsupported'] as const

export type ImageFault = (typeof IMAGE_FAULTS)[number]

export function isImageFault(cause: string | undefined): cause is ImageFault {
  return IMAGE_FAULTS.some((each) => each === cause)
}

export function toPolicyRecord(finding: Finding): PolicyRecord {
  const { prepared, status, message, failedOpen, exceptions, unjudged, causes = [] } = finding
  const { policy } = prepared
  const cause = getCause(finding)
  return {
    policy: policyKey(policy),
    ...(!isImagePolicy(policy) && { kind: policy.kind }),
    ...(policy.autogen && { autogen: policy.autogen }),
    status: failedOpen ? 'failed-open' : status,
    ...(status === 'pass' && !failedOpen
      ? {}
      : { message: truncateRecorded(hideCredentials(message)) }),
    ...(causes.length > 0 && { errors: causes.slice(0, MAX_RECORDED_ERRORS).map(toRecordedError) }),
    ...(finding.mutated && { mutated: true }),
    ...(finding.mutatesAgain && { mutatesAgain: true }),
    ...(finding.breaksPin && { breaksPin: finding.breaksPin }),
    ...(cause && { cause }),
    ...(exceptions && { exceptions: exceptions.slice(0, MAX_RECORDED) }),
    ...(unjudged && { unjudged: unjudged.slice(0, MAX_RECORDED).map(truncateRecorded) }),
  }
}

function getCause(finding: Finding): PolicyRecord['cause'] {
  const { status, isMissing, fault } = finding
  if (isMissing && status === 'fail') return 'not-sealed'
  if (finding.isByName) return 'rejected-by-name'
  if (hasFault(fault, 'missing-key')) return 'missing-field'
  const faults = listFailureCauses(finding)
    .filter((cause) => cause !== 'rejected')
    .map(toImageFault)
  return faults.includes(undefined) ? undefined : faults[0]
}

function toImageFault(cause: FailureCause): ImageFault | undefined {
  if (isNotFound(cause)) return 'image-not-found'
  return isImageFault(cause) ? cause : undefined
}

function toRecordedError({ code, host, status, reason, networkCode }: AdmissionError) {
  return { code, host, status, reason, networkCode }
}

export function truncateRecorded(text: string): string {
  return truncate(text, MAX_RECORDED_CHARS)
}
