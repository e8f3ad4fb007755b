import { formatContactSuffix } from '../admission/contact.ts'
import { errorDecision } from '../admission/response.ts'
import type { Decision } from '../admission/types.ts'
import type { AdmissionError } from '../errors.ts'
import { toPublicError } from '../errors.ts'
import { decide } from '../policy/decide.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import type { FailedImage, PolicyResult } from '../policy/denial-message.ts'
import { isOnTrial } from '../policy/trial.ts'
import { isImagePolicy, policyKey } from '../policy/types.ts'
import type { SealUse } from '../seal/incoming.ts'
import { appliedPolicies } from './event-data.ts'
import { isOnlyOutage } from './failures/causes.ts'
import type { Finding } from './finding.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { mergeReasons } from './messages/merge-reasons.ts'
import { exceptionErrorWarnings, toRecord } from './messages/reporting.ts'
import type { EngineCall, EngineDecision } from './types.ts'

/**
 * The decision that follows from the findings. `seal` goes into the log line. The failures of a trial
 * are also warnings, except in an image review, whose warnings reach only the audit log. One that
 * only repeats another is no warning.
 */
export function toDecision(
  findings: readonly Finding[],
  resolver: Resolver,
  seal: SealUse,
  { contact, isImageReview }: Pick<EngineCall, 'contact'> & { isImageReview?: true } = {},
): EngineDecision {
  const told = findings.map((each) =>
    !isImageReview && !each.brief && isOnTrial(each.prepared.policy) ? asWarning(each) : each,
  )
  const ruling = decide(toResults(told), formatContactSuffix(contact).length)
  return {
    patch: [],
    ...ruling,
    warnings: [...ruling.warnings, ...exceptionErrorWarnings(told)],
    record: toRecord(findings, { resolver, seal }),
    applied: () => appliedPolicies(findings, resolver),
  }
}

/** `Warn` leaves the same audit annotation as `Audit`. Logs and events keep the policy's own actions. */
function asWarning(finding: Finding): Finding {
  const { prepared } = finding
  const policy = { ...prepared.policy, validationActions: ['Warn' as const] }
  return { ...finding, prepared: { ...prepared, policy } }
}

/** The findings as `policy/decide.ts` takes them. */
export function toResults(findings: readonly Finding[]): PolicyResult[] {
  return findings.map((finding) => {
    const { prepared, status, message, auditAnnotations, failedOpen } = finding
    return {
      policy: prepared.policy.name,
      key: policyKey(prepared.policy),
      ...(!isImagePolicy(prepared.policy) && { isValidating: true as const }),
      ...(isDefaultDeny(prepared.policy) && { isDefaultDeny: true as const }),
      validationActions: prepared.policy.validationActions,
      status,
      message: finding.brief ?? message,
      auditAnnotations,
      ...(finding.summary && { summary: finding.summary }),
      ...(isOnlyOutage(finding) && { isOutage: true as const }),
      ...(finding.outageAdvice && { outageAdvice: finding.outageAdvice }),
      ...(failedOpen && { failedOpen }),
      ...(finding.excuse && { excuse: finding.excuse }),
      ...(finding.uses && { uses: finding.uses }),
      ...(finding.sameCauseAs && { sameCauseAs: finding.sameCauseAs }),
      ...(finding.ended && { ended: finding.ended }),
      ...(finding.exceptions && { exempted: exemptedText(finding, finding.exceptions) }),
      ...(status === 'fail' || status === 'error' ? { images: failedImages(finding) } : {}),
    }
  })
}

function exemptedText(
  { message, exempt, exempted }: Finding,
  exceptions: readonly string[],
): string {
  if (exempt) return message
  const images = [...(exempted ?? [])].map(([image, by]) => `image ${image} (${by})`)
  const exempting = new Set(exempted?.values())
  const others = exceptions.filter((name) => !exempting.has(name))
  return [
    ...(images.length > 0 ? [`exempted: ${images.join(', ')}`] : []),
    ...(others.length > 0 ? [`values are allowed by ${others.join(', ')}`] : []),
  ].join(', ')
}

/** The images known to have failed a policy, each with its attestors' reasons. */
function failedImages({ image, reasons }: Finding): FailedImage[] {
  const found = new Map<string, string[]>(image === undefined ? [] : [[image, []]])
  for (const each of mergeReasons(reasons)) {
    if (image !== undefined && image !== each.image) continue
    const texts = found.get(each.image)
    const text = `attestor ${each.attestor}: ${each.reason}`
    if (texts === undefined) found.set(each.image, [text])
    else texts.push(text)
  }
  return [...found].map(([name, texts]) => ({ image: name, reason: texts.join('; ') }))
}

/** The denial after an error. The text of an internal one goes to the log only. */
export function unvalidated(error: AdmissionError): Decision {
  const { code, message } = error
  return { ...errorDecision(toPublicError(error)), record: { error: code, message } }
}
