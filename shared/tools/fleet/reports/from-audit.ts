import type { PolicyReport, PolicyReportResult } from '../../../events/policy-report.ts'
import {
  buildReport,
  buildResult,
  joinSorted,
  NO_POLICY,
  type Outcome,
  PROCESSES,
} from '../../../events/stored-report.ts'
import { isMutatingKind, isValidatingKind } from '../../../policy/types.ts'
import { grouped } from '../../grouped.ts'
import { getRunningReference } from '../audit/pod.ts'
import {
  type AuditedWorkload,
  type AuditFindingType,
  type AuditReport,
  findPolicy,
} from '../audit/report.ts'
import { describeWarning } from '../audit/warnings.ts'

/** The parts of an audit that are the same for all clusters. */
export type AuditContext = Pick<AuditReport, 'time' | 'policies'>

const RESULTS: Readonly<Record<AuditFindingType, Pick<Outcome, 'result' | 'rule'>>> = {
  fail: { result: 'fail' },
  unknown: { result: 'error' },
  'cannot-restart': { result: 'warn', rule: 'cannot-restart' },
  'not-covered': { result: 'skip', rule: 'not-covered' },
  skip: { result: 'skip', rule: 'exception' },
}

/**
 * Builds the report of one top owner, or returns undefined if it would have no results. The report
 * names no Pods, so that a restart does not change it. Admission results in `stored` are kept if
 * the audit skips their policies.
 */
export function toWorkloadReport(
  workload: AuditedWorkload,
  audit: AuditContext,
  stored: readonly PolicyReportResult[] = [],
): PolicyReport | undefined {
  const time = Date.parse(audit.time)
  const describe = (policy: string, kind: string | undefined) => {
    const { category, severity } = findPolicy(audit.policies, policy, kind) ?? {}
    return {
      policy,
      isValidating: isValidatingKind(kind),
      isMutating: isMutatingKind(kind),
      category,
      severity,
      time,
    }
  }
  const outcomes = [
    ...workload.passed.map((policy) => describe(policy, undefined)),
    ...(workload.passedValidating ?? []).map((policy) => describe(policy, 'ValidatingPolicy')),
  ].map(
    (described): Outcome => ({
      ...described,
      result: 'pass',
      message: 'success',
      images: [],
      reasons: [],
    }),
  )
  const merged = new Set<string>()
  for (const { type, policy, policyKind, validationIndex } of workload.findings) {
    if (merged.has(`${type} ${policy} ${policyKind}`)) continue
    merged.add(`${type} ${policy} ${policyKind}`)
    const findings = workload.findings.filter(
      (each) => each.type === type && each.policy === policy && each.policyKind === policyKind,
    )
    const messages = findings.map(({ message }) => message)
    outcomes.push({
      ...describe(policy ?? NO_POLICY, policyKind),
      validationIndex,
      ...(findings.every(({ reportResult }) => reportResult) ? { result: 'pass' } : RESULTS[type]),
      exceptions: findings.flatMap(({ exceptions = [] }) => exceptions),
      message: joinSorted(messages, '; '),
      images: findings.flatMap(({ images }) => images).map(getRunningReference),
      reasons: findings.flatMap(({ reasons }) => reasons),
    })
  }
  for (const [rule, warnings] of grouped(workload.warnings ?? [], ({ type }) => type)) {
    outcomes.push({
      ...describe(NO_POLICY, undefined),
      result: 'warn',
      rule,
      message: joinSorted(warnings.map(describeWarning), '; '),
      images: warnings.flatMap(({ images }) => images).map(getRunningReference),
      reasons: [],
    })
  }
  const order = ({ policy, result, isValidating }: Outcome) => `${policy} ${result} ${isValidating}`
  outcomes.sort((a, b) => (order(a) < order(b) ? -1 : 1))
  const results = outcomes.map((outcome) => buildResult(workload, 'audit', outcome))
  const kept = stored.filter(
    ({ policy, source, properties }) =>
      properties?.process === PROCESSES.admission &&
      findPolicy(audit.policies, policy, source && 'ValidatingPolicy')?.skipped !== undefined,
  )
  const all = [...results, ...kept]
  return all.length === 0 ? undefined : buildReport(workload, 'audit', all)
}
