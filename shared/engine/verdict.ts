import { errorDecision } from '../admission/response.ts'
import type { Decision } from '../admission/types.ts'
import type { AdmissionError } from '../errors.ts'
import { toPublicError } from '../errors.ts'
import { decide } from '../policy/decide.ts'
import { isOnTrial, type TrialSetting } from '../policy/trial.ts'
import type { SealUse } from '../seal/incoming.ts'
import { appliedPolicies } from './event-data.ts'
import type { Finding } from './finding.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { exceptionErrorWarnings, toRecord, toResults } from './messages/reporting.ts'
import type { EngineDecision } from './types.ts'

/** The decision that follows from the findings. `seal` goes into the log line. */
export function toDecision(
  findings: readonly Finding[],
  resolver: Resolver,
  seal: SealUse,
  setting: TrialSetting = {},
): EngineDecision {
  const told = findings.map((each) =>
    isOnTrial(each.prepared.policy, setting) ? asWarning(each) : each,
  )
  const ruling = decide(toResults(told))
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

/** The denial after an error. The text of an internal one goes to the log only. */
export function unvalidated(error: AdmissionError): Decision {
  const { code, message } = error
  return { ...errorDecision(toPublicError(error)), record: { error: code, message } }
}
