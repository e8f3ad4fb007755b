import type { AdmissionStatus, Decision } from '../admission/types.ts'
import { MAX_RECORDED_CHARS } from '../limits/events.ts'
import { MAX_AUDIT_VALUE_CHARS, MAX_MESSAGE_CHARS } from '../limits/review.ts'
import { truncate } from '../truncate.ts'
import {
  denialStatus,
  isRepeat,
  joinSentences,
  locateImages,
  type PolicyResult,
  resultKey,
  sentence,
} from './denial-message.ts'
import { type CompiledPolicy, compareTexts, type ValidationAction } from './types.ts'

/** The parts of a Decision that follow from what the policies found. */
export interface Ruling {
  allowed: boolean
  /** Present exactly when `allowed` is false. */
  status?: AdmissionStatus
  warnings: string[]
  warnsOfFailure?: true
  auditAnnotations: Record<string, string>
}

/** Audit annotation: what policies with the Audit or the Warn action found. */
export const AUDIT_FINDINGS = 'image-policy-findings'
/** Audit annotation: policies that were not applied because failurePolicy is Ignore. */
export const AUDIT_FAILED_OPEN = 'image-policy-failed-open'
/** Audit annotation: what exceptions let in. */
export const AUDIT_EXCEPTIONS = 'image-policy-exceptions'
/** Audit annotation: the policies' own annotations, JSON of policy → key → value. */
export const AUDIT_ANNOTATIONS = 'image-policy-annotations'
/** The audit annotation on every response: a hash prefix of the policies and exceptions in force. */
export const AUDIT_POLICY_SET = 'image-policy-set'
/** The audit annotation of a response to a URL that names a policy which the cluster does not have. */
export const AUDIT_NOT_LOADED = 'image-policy-not-loaded'
/** The audit annotation of a response to a stale webhook. */
export const AUDIT_STALE_WEBHOOK = 'image-policy-stale-webhook'

/**
 * The only place where policy results become allow or deny. Deny refuses, Warn warns, Audit and
 * Warn leave an audit annotation; a policy with several actions does all of them. An error counts
 * as a failure. Messages are ordered by policy key. Those of default deny come last, since they
 * may only repeat that a signer's policy has failed.
 *
 * @param reservedChars room for what the response adds to a denial
 */
export function decide(results: readonly PolicyResult[], reservedChars = 0): Ruling {
  const rank = ({ isDefaultDeny }: PolicyResult) => (isDefaultDeny ? 1 : 0)
  const ordered = results.toSorted(
    (a, b) => rank(a) - rank(b) || compareTexts(resultKey(a), resultKey(b)),
  )
  const denials = ordered.filter(isDenied)
  // Every failure that is admitted leaves an audit annotation, even if it also warns.
  const findings = ordered.filter(
    (result) =>
      isAgainst(result, 'Audit') ||
      ((isAgainst(result, 'Warn') || isAgainst(result, 'Deny')) && !isDenied(result)),
  )
  const warned = ordered.filter(
    (result) =>
      isAgainst(result, 'Warn') ||
      (isAgainst(result, 'Deny') && !isDenied(result)) ||
      result.failedOpen,
  )
  return {
    allowed: denials.length === 0,
    ...(denials.length === 0 ? {} : { status: denialStatus(denials, reservedChars) }),
    warnings: warned
      .filter((result) => !isRepeat(result, warned))
      .map((result) => joinSentences([result], MAX_MESSAGE_CHARS) + locateImages([result])),
    ...(warned.some(({ failedOpen }) => !failedOpen) && { warnsOfFailure: true }),
    auditAnnotations: {
      ...auditEntry(AUDIT_FINDINGS, joinSentences(findings, MAX_AUDIT_VALUE_CHARS)),
      ...auditEntry(
        AUDIT_FAILED_OPEN,
        ordered
          .filter((r) => r.failedOpen)
          .map(sentence)
          .join('; '),
      ),
      ...auditEntry(
        AUDIT_EXCEPTIONS,
        ordered
          .flatMap((r) => (r.exempted === undefined ? [] : `Policy ${r.policy}: ${r.exempted}`))
          .join('; '),
      ),
      ...auditEntry(AUDIT_ANNOTATIONS, ownAnnotations(ordered)),
    },
  }
}

/** Audit annotation: the denial that a cluster in audit mode let in. */
export const AUDIT_MODE = 'image-policy-audit-mode'

/**
 * The decision as a cluster in audit mode gets it: a denial becomes a warning, an audit annotation
 * and part of the record, and the request is let in. What admits anyway stays as it is.
 */
export function admitInAuditMode<D extends Decision>(
  decision: D,
): Omit<D, 'status'> & { audited?: AdmissionStatus } {
  const { status, ...rest } = decision
  if (decision.allowed) return rest
  const message = status?.message ?? 'denied without explanation'
  const warning = `would be denied, but this cluster is in audit mode: ${message}`
  return {
    ...rest,
    allowed: true,
    warnings: [warning, ...decision.warnings],
    warnsOfFailure: true,
    auditAnnotations: { ...decision.auditAnnotations, ...auditEntry(AUDIT_MODE, warning) },
    record: { ...decision.record, wouldDeny: truncate(message, MAX_RECORDED_CHARS) },
    ...(status && { audited: status }),
  }
}

/**
 * True when an error in match conditions skips the policy. As in Kyverno, that is all
 * `failurePolicy` decides here: it never admits a failed or inconclusive verification.
 */
export function failsOpen(policy: Pick<CompiledPolicy, 'failurePolicy'>): boolean {
  return policy.failurePolicy === 'Ignore'
}

/** True if a failure of the policy denies the request, and does not only audit or warn. */
export function denies(policy: Pick<CompiledPolicy, 'validationActions'>): boolean {
  return policy.validationActions.includes('Deny')
}

function isAgainst(result: PolicyResult, action: ValidationAction): boolean {
  const isBad = result.status === 'fail' || result.status === 'error'
  return isBad && result.validationActions.includes(action)
}

function isDenied(result: PolicyResult): boolean {
  return isAgainst(result, 'Deny') && result.excuse === undefined
}

/**
 * The policies' own annotations as JSON. Those that do not fit are dropped whole, so that it stays
 * valid.
 */
function ownAnnotations(results: readonly PolicyResult[]): string {
  let json = ''
  const shown: Record<string, Readonly<Record<string, string>>> = {}
  for (const result of results) {
    const { auditAnnotations } = result
    if (auditAnnotations === undefined || Object.keys(auditAnnotations).length === 0) continue
    const key = resultKey(result)
    // A stale webhook evaluates policies of several kinds, which may have the same name.
    const merged = { ...(Object.hasOwn(shown, key) && shown[key]), ...auditAnnotations }
    const next = JSON.stringify({ ...shown, [key]: merged })
    if (next.length > MAX_AUDIT_VALUE_CHARS) continue
    shown[key] = merged
    json = next
  }
  return json
}

function auditEntry(key: string, value: string): Record<string, string> {
  return value === '' ? {} : { [key]: truncate(value, MAX_AUDIT_VALUE_CHARS) }
}
