import type { AdmissionStatus } from '../admission/types.ts'
import { MAX_CAUSE_CHARS, MAX_LISTED_ERRORS, MAX_MESSAGE_CHARS } from '../limits/review.ts'
import type { OutcomeStatus } from '../seal/types.ts'
import { truncate } from '../truncate.ts'
import type { ValidationAction } from './types.ts'

/** An image that failed a policy. */
export interface FailedImage {
  image: string
  /** Its attestors' reasons; empty if the policy's message says it all. */
  reason: string
}

/** The reasons to admit a failure under Deny, each with what its warning says. */
const EXCUSES = {
  /** The object failed before this update too, which adds no image. */
  preexisting: 'already failing before this update',
  /** A kubelet runs a static Pod whatever admission says, and a denial would only hide it. */
  'mirror-pod':
    'admitted, because this mirrors a static Pod that the node runs anyway; change its manifest on the node',
} as const

export type Excuse = keyof typeof EXCUSES

/** The result of one policy for one request. */
export interface PolicyResult {
  /** The name used in messages. */
  policy: string
  /** `namespace/name` of a namespaced policy; defaults to the name. */
  key?: string
  /** The policy is not an image policy. */
  isValidating?: true
  validationActions: readonly ValidationAction[]
  status: OutcomeStatus
  /** `success`, or why not. */
  message: string
  /** The policy's own audit annotations. */
  auditAnnotations?: Readonly<Record<string, string>>
  /** The policy was not applied because its match conditions failed and its failurePolicy is Ignore. */
  failedOpen?: true
  /** Why the failure does not deny the request. */
  excuse?: Excuse
  /** Says of each exception that would have applied when it ended. */
  ended?: readonly string[]
  /** Describes what exceptions exempted. */
  exempted?: string
  /** Where the policy failed: the images, as far as they are known. */
  images?: readonly FailedImage[]
}

/** `Policy <name> failed: <message>`, `Policy <name> error: <message>`. */
export function sentence(result: PolicyResult): string {
  if (result.failedOpen) return `Policy ${result.policy} not applied: ${result.message}`
  const verb = result.status === 'error' ? 'error' : 'failed'
  return `Policy ${result.policy} ${verb}: ${withRemarks(result.message, listRemarks(result))}`
}

/** The exceptions that have ended, and why the failure does not deny. */
export function listRemarks({
  ended = [],
  excuse,
}: Pick<PolicyResult, 'ended' | 'excuse'>): string[] {
  return [...ended, ...(excuse ? [EXCUSES[excuse]] : [])]
}

export function withRemarks(message: string, remarks: readonly string[] = []): string {
  return remarks.length === 0 ? message : `${message} (${remarks.join('; ')})`
}

/** The status that `kubectl` shows: one sentence per denying policy, and a cause per image. */
export function denialStatus(denials: readonly PolicyResult[]): AdmissionStatus {
  return {
    status: 'Failure',
    code: 403,
    reason: 'Forbidden',
    message: truncate(denials.map(sentence).join('; '), MAX_MESSAGE_CHARS),
    details: {
      causes: denials.slice(0, MAX_LISTED_ERRORS).flatMap(causesOf).slice(0, MAX_LISTED_ERRORS),
    },
  }
}

/** One for each image that the policy is known to have failed for, else one for the policy. */
function causesOf(denial: PolicyResult): Causes {
  const reason = `${denial.isValidating ? 'Validation' : 'ImageVerification'}${denial.status === 'error' ? 'Error' : 'Failed'}`
  const text = sentence(denial)
  const field = resultKey(denial)
  const images = (denial.images ?? []).map(({ image, reason: why }) => ({
    reason,
    field: `${field}[${image}]`,
    message: truncate(why === '' ? text : `${text} (${why})`, MAX_CAUSE_CHARS),
  }))
  return images.length > 0 ? images : [{ reason, field, message: truncate(text, MAX_CAUSE_CHARS) }]
}

type Causes = NonNullable<AdmissionStatus['details']>['causes']

/** The key that results are ordered and reported by. */
export function resultKey({ key, policy }: PolicyResult): string {
  return key ?? policy
}
