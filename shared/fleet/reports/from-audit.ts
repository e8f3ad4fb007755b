import type { PolicyReport, PolicyReportResult } from '../../reports/policy-report.ts'
import type { AuditedWorkload, AuditFindingType, AuditReport } from '../audit/report.ts'
import {
  buildReport,
  buildResult,
  joinSorted,
  NO_POLICY,
  type Outcome,
  PROCESSES,
} from './report.ts'

/** The parts of an audit that are the same for all clusters. */
export type AuditContext = Pick<AuditReport, 'time' | 'policies'>

const RESULTS: Readonly<Record<AuditFindingType, Pick<Outcome, 'result' | 'rule'>>> = {
  fail: { result: 'fail' },
  unknown: { result: 'error' },
  'cannot-restart': { result: 'warn', rule: 'cannot-restart' },
  'not-covered': { result: 'skip', rule: 'not-covered' },
}

/**
 * The report of one top owner, or undefined if no policy is about it. It names no Pods, so that a
 * restart does not change it. Of `stored`, it keeps what admission found by a policy that the audit
 * skips.
 */
export function toWorkloadReport(
  workload: AuditedWorkload,
  audit: AuditContext,
  stored: readonly PolicyReportResult[] = [],
): PolicyReport | undefined {
  const time = Date.parse(audit.time)
  const describe = (policy: string) => {
    const { category, severity } = audit.policies.find(({ key }) => key === policy) ?? {}
    return { policy, category, severity, time }
  }
  const outcomes = workload.passed.map(
    (policy): Outcome => ({
      ...describe(policy),
      result: 'pass',
      message: 'success',
      images: [],
      reasons: [],
    }),
  )
  const merged = new Set<string>()
  for (const { type, policy } of workload.findings) {
    if (merged.has(`${type} ${policy}`)) continue
    merged.add(`${type} ${policy}`)
    const findings = workload.findings.filter(
      (each) => each.type === type && each.policy === policy,
    )
    const messages = findings.map(({ message }) => message)
    outcomes.push({
      ...describe(policy ?? NO_POLICY),
      ...RESULTS[type],
      message: joinSorted(messages, '; '),
      images: findings
        .flatMap(({ images }) => images)
        .map(({ image, digest }) =>
          digest && !image.includes('@') ? `${image}@${digest}` : image,
        ),
      reasons: findings.flatMap(({ reasons }) => reasons),
    })
  }
  const order = ({ policy, result }: Outcome) => `${policy} ${result}`
  outcomes.sort((a, b) => (order(a) < order(b) ? -1 : 1))
  const results = outcomes.map((outcome) => buildResult(workload, 'audit', outcome))
  const kept = stored.filter(
    ({ policy, properties }) =>
      properties?.process === PROCESSES.admission &&
      audit.policies.some(({ key, skipped }) => key === policy && skipped !== undefined),
  )
  const all = [...results, ...kept]
  return all.length === 0 ? undefined : buildReport(workload, 'audit', all)
}
