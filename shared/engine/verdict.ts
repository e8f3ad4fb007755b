import { errorDecision } from '../admission/response.ts'
import type { Decision } from '../admission/types.ts'
import type { AdmissionError } from '../errors.ts'
import { toPublicError } from '../errors.ts'
import { decide } from '../policy/decide.ts'
import type { SealUse } from '../seal/incoming.ts'
import type { Finding } from './evaluation.ts'
import { appliedPolicies } from './event-data.ts'
import type { Resolver } from './host-calls/resolver.ts'
import { toRecord, toResults, toWarnings } from './messages/reporting.ts'
import type { EngineDecision } from './types.ts'

/** The decision that follows from the findings. `seal` goes into the log line. */
export function toDecision(
  findings: readonly Finding[],
  resolver: Resolver,
  seal: SealUse,
): EngineDecision {
  const ruling = decide(toResults(findings))
  return {
    patch: [],
    ...ruling,
    warnings: [...ruling.warnings, ...toWarnings(findings)],
    record: toRecord(findings, { resolver, seal }),
    applied: () => appliedPolicies(findings, resolver),
  }
}

/** The denial after an error. The text of an internal one goes to the log only. */
export function unvalidated(error: AdmissionError): Decision {
  const { code, message } = error
  return { ...errorDecision(toPublicError(error)), record: { error: code, message } }
}
