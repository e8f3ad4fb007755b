import { listHostErrors } from '../cel/fault.ts'
import type { AdmissionError } from '../errors.ts'
import type { Excuse, ImageUse } from '../policy/denial-message.ts'
import type { PartialExemption } from '../policy/exemption.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { EvaluationError } from '../policy/types.ts'
import type { Learned } from './host-calls/settled.ts'
import type { FailureCause, ImageFailure } from './messages/failure.ts'
import { describeNotFound, prependCauses } from './messages/outage.ts'

/** Why a signature or attestation did not verify, for the reader of a denial. */
export interface Reason {
  image: string
  attestor: string
  attestation?: string
  reason: string
}

/** The result of one policy for one request. */
export interface Finding extends Pick<EvaluationError, 'stage' | 'fault'> {
  prepared: PreparedPolicy
  /** `skip`, or `pass` with `exempt`, when an exception covers the whole policy. */
  status: 'pass' | 'fail' | 'error' | 'skip'
  message: string
  auditAnnotations: Readonly<Record<string, string>>
  /** The matched images without the exempt ones; empty if they could not be extracted. */
  images: readonly string[]
  /** Those with a verified signature that the policy requires. Set only in a call with `listsSigned`. */
  signed?: readonly string[]
  /** The position of the validation that ended a ValidatingPolicy. */
  validationIndex?: number
  /** The validation that failed has no message of its own. */
  hasDefaultMessage?: true
  /** The image that failed the policy, if a single one did. */
  image?: string
  /** The platform that did not pass a policy which is evaluated for each. The message names it. */
  platform?: string | undefined
  /** The policy failed because that image has no digest. */
  isUnpinned?: true
  /** A default-deny policy failed because no signer's policy has verified `images`, which lists no others. */
  lacksSigner?: true
  /** A default-deny policy only repeats the failures or errors of these signers' policies. */
  sameCauseAs?: readonly string[] | undefined
  /** What a response says in place of `message`, because it has the sentences of those policies too. */
  brief?: string
  /** The policy fails whatever a registry answers, so no error of a registry decides anything. */
  isByName?: true
  /** The seal does not list the policy as evaluated (`onMissing: deny`). */
  isMissing?: true
  /** Names of the exceptions that exempted something or allowed values; never empty. */
  exceptions?: readonly string[]
  /** An exception covers the whole policy, so it was not evaluated. */
  exempt?: true
  /** The images that such a policy matches. Only `listReported` sets them. */
  skippedImages?: readonly string[]
  /** Exempt image → name of its exception. */
  exempted?: ReadonlyMap<string, string>
  /** Why exceptions that might have applied could not be evaluated; never empty. */
  unjudged?: readonly string[]
  /** Remarks on what would have passed, such as an exception that has expired; never empty. */
  ended?: readonly string[]
  /** The names of those that have expired. */
  endedExceptions?: readonly string[]
  /** The errors of outside calls that the message of an error reports. */
  causes?: readonly AdmissionError[]
  /** What is wrong with each image that contributed to the failure or error. */
  failures?: readonly ImageFailure[] | undefined
  /** The images that the message is about, if it comes from mutate or from another policy. */
  messageImages?: readonly string[] | undefined
  /** The containers and volumes that have the images which failed. */
  uses?: readonly ImageUse[]
  /** `failures` in a few words. They follow the message of a failure, and replace that of an error. */
  summary?: string | undefined
  /** How to get past a default-deny policy that an outage has kept from deciding. */
  outageAdvice?: string
  /** Set if the causes cannot be derived from `status` and `causes`. Use `listFailureCauses`. */
  failureCauses?: readonly FailureCause[] | undefined
  /** The verifications made for the images. */
  learned?: readonly Learned[]
  /** Also set on a pass, which `required` may still turn into a failure. */
  reasons: readonly Reason[]
  failedOpen?: true
  /** A MutatingPolicy has changed the object. */
  mutated?: true
  /** It would change its own result too. */
  mutatesAgain?: true
  /** How the MutatingPolicy would break a pinned image, as a phrase that follows its name. */
  breaksPin?: string
  /**
   * A warning that the MutatingPolicy has rewritten an image so that non-denying image policies no
   * longer verify it.
   */
  unverified?: string
  /** With the CRD of the object's kind, a MutatingPolicy would have got further. */
  needsDefinition?: boolean
  /** Why the failure is reported, but not denied. */
  excuse?: Excuse
}

export function errorFinding(
  prepared: PreparedPolicy,
  { detail: _, ...error }: EvaluationError,
): Finding {
  const causes = listHostErrors(error.fault).flatMap((each) => each.causes ?? [])
  const message = prependCauses(causes.map(describeNotFound), error.message)
  return { ...finding(prepared, 'error', message), ...error, message, causes }
}

export function finding(
  prepared: PreparedPolicy,
  status: Finding['status'],
  message: string,
): Finding {
  return { prepared, status, message, auditAnnotations: {}, images: [], reasons: [] }
}

/** True if an exception may have kept the policy from verifying an image. Allowed values can do that too. */
export function isExcepted({ exempt, exempted, exceptions }: Finding): boolean {
  return Boolean(exempt || exempted?.size || exceptions)
}

/**
 * The finding's policy, for a run without its exceptions. An exempt tag may have no digest, so
 * `verifyDigest` would fail the policy before it verifies.
 */
export function acceptTags({ prepared }: Finding): PreparedPolicy {
  return { ...prepared, acceptsTags: true }
}

/** Lists the policy, and a copy for each later validation, which a failing one would otherwise hide. */
export function splitValidations(prepared: PreparedPolicy): PreparedPolicy[] {
  const later = prepared.validations.slice(1)
  return [prepared, ...later.map((each) => ({ ...prepared, validations: [each] }))]
}

/** Names the exceptions that had an effect; one that matches but exempts no image is left out. */
export function withExceptions(found: Finding, exemption: PartialExemption | undefined): Finding {
  if (exemption === undefined) return found
  const exceptions = new Set([...exemption.withValues, ...(found.exempted?.values() ?? [])])
  return {
    ...found,
    ...(exceptions.size > 0 && { exceptions: [...exceptions].sort() }),
    ...(exemption.unjudged.size > 0 && { unjudged: [...exemption.unjudged] }),
  }
}
