import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, utf8 } from '../bytes.ts'
import { printable } from '../text.ts'
import {
  MUTATING_SOURCE,
  type PolicyReport,
  type PolicyReportResult,
  VALIDATING_SOURCE,
  VALIDATION_INDEX,
} from './policy-report.ts'

/** Marks the reports that we keep in a cluster. Its value says who wrote the report first. */
export const REPORT_LABEL = 'countersign.dev/report'

export type ReportWriter = 'audit' | 'admission'

/** The property `process`, in Kyverno's words. */
export const PROCESSES = { audit: 'background scan', admission: 'admission review' } as const

/** Not Kyverno's source of image policies, for which Policy Reporter asks Kyverno about them. */
const SOURCE = 'countersign'

/** A result needs a policy, even if the finding is about no single one. */
export const NO_POLICY = 'countersign'

const UID = /^[a-z\d][a-z\d-]{0,62}[a-z\d]$/

/** The top owner that a report is about. */
export interface ReportSubject {
  apiVersion: string
  kind: string
  /** Empty for a cluster-scoped object. */
  namespace: string
  name: string
  uid?: string | undefined
}

/** What one policy says about a top owner. */
export interface Outcome
  extends Pick<PolicyReportResult, 'policy' | 'result' | 'category' | 'severity' | 'time'> {
  /** Defaults to the policy's name, as in Kyverno. */
  rule?: string | undefined
  /** The policy is a ValidatingPolicy, which may have the name of an image policy. */
  isValidating?: boolean
  isMutating?: boolean
  validationIndex?: number | undefined
  /** Those because of which it is admitted. */
  exceptions?: readonly string[] | undefined
  message: string
  images: readonly string[]
  reasons: readonly { image: string; attestor: string; reason: string }[]
}

/** A short hash of some texts, for names and IDs. */
export function hashTexts(...texts: readonly (string | undefined)[]): string {
  return toHex(sha256(utf8(JSON.stringify(texts)))).slice(0, 32)
}

function identify({ kind, namespace, name, uid }: ReportSubject): string {
  return uid !== undefined && UID.test(uid) ? uid : hashTexts(kind, namespace, name, uid)
}

/** The audit and the event sink use the same name, so a top owner has one report. */
export function getReportName(subject: ReportSubject): string {
  return `countersign-${identify(subject)}`
}

export function buildReport(
  subject: ReportSubject,
  writer: ReportWriter,
  results: readonly PolicyReportResult[],
): PolicyReport {
  const { apiVersion, kind, name, uid } = subject
  const namespace = subject.namespace || undefined
  return {
    name: getReportName(subject),
    namespace,
    labels: { [REPORT_LABEL]: writer },
    owner: uid === undefined ? undefined : { apiVersion, kind, name, uid },
    source: SOURCE,
    scope: { apiVersion, kind, name, namespace, uid },
    results,
  }
}

/**
 * Policy Reporter alerts once for each `resultID`. It leaves out the message and the writer, so a
 * finding that was seen at admission does not alert again when the audit sees it.
 */
export function buildResult(
  subject: ReportSubject,
  writer: ReportWriter,
  { policy, result, time, ...outcome }: Outcome,
): PolicyReportResult {
  const rule = outcome.rule ?? policy.slice(policy.indexOf('/') + 1)
  const reasons = outcome.reasons.map(
    (each) => `${each.image}: attestor ${each.attestor}: ${each.reason}`,
  )
  const sources = outcome.isValidating ? [VALIDATING_SOURCE] : []
  if (outcome.isMutating) sources.push(MUTATING_SOURCE)
  return {
    policy,
    source: sources[0],
    rule,
    result,
    message: printable(outcome.message),
    category: outcome.category ? printable(outcome.category) : undefined,
    severity: outcome.severity,
    time,
    properties: {
      resultID: hashTexts(identify(subject), policy, rule, result, ...sources),
      process: PROCESSES[writer],
      [VALIDATION_INDEX]: outcome.validationIndex?.toString(),
      exceptions: printable(joinSorted(outcome.exceptions ?? [], ',')) || undefined,
      'countersign.dev/images': printable(joinSorted(outcome.images, ',')) || undefined,
      'countersign.dev/reasons': printable(joinSorted(reasons, '; ')) || undefined,
    },
  }
}

/** The order of Pods must not change a report. */
export function joinSorted(texts: readonly string[], separator: string): string {
  return [...new Set(texts)].sort().join(separator)
}
