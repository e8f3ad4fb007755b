import { applyPolicies } from '../../../engine/apply-policies.ts'
import type { Finding } from '../../../engine/finding.ts'
import { withLookups } from '../../../engine/host-calls/lookups.ts'
import { matchConditions } from '../../../policy/match-conditions.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import { matchesNamespace } from '../../../policy/selector.ts'
import { isImagePolicy } from '../../../policy/types.ts'
import { describeUnmetCondition } from '../report.ts'
import { type Examination, type MatchedPolicy, toCheck } from './checks.ts'
import type { PolicyCheck, PolicyOutcome } from './types.ts'
import { describeMissingNamespace } from './unknown.ts'

/**
 * Applies the namespace selector, match conditions and exceptions. Returns the matched policy if it
 * has to be evaluated. Otherwise returns its outcome, with the engine's finding unless that rests
 * on a guess.
 */
export async function matchPolicy(
  prepared: PreparedPolicy,
  exam: Examination,
): Promise<MatchedPolicy | (PolicyOutcome & { finding?: Finding })> {
  const { view, callCache } = exam
  const { value: applied, unknownReasons } = await callCache.watch(() =>
    applyPolicies([prepared], view, exam),
  )
  const [unknownReason] = unknownReasons
  if (unknownReason === undefined && applied.policies.length > 0)
    return { prepared, exemption: applied.exemptions.get(prepared) }
  const [found] = applied.findings
  // The exceptions of a ValidatingPolicy come before its conditions, which can also read them.
  const isUpToExceptions =
    prepared.exceptions && !isImagePolicy(prepared.policy) && (unknownReason ?? found)
  const unmet = isUpToExceptions ? undefined : await falseCondition(prepared, exam)
  if (unmet !== undefined)
    return { skipped: describeUnmetCondition(unmet).reason, condition: unmet }
  const { namespaceSelector } = prepared.policy.matchConstraints
  if (
    view.namespace.state.status === 'unknown' &&
    matchesNamespace(namespaceSelector, view.request) === undefined
  ) {
    return findUndecidedSelector(view.request.namespace)
  }
  if (unknownReason !== undefined) return getOutcome('unknown', unknownReason.message)
  if (found === undefined)
    return { skipped: 'its namespaceSelector does not match', leftOutBy: 'namespace' }
  if (found.exempt)
    return found.status === 'pass'
      ? { checks: [], isExempt: true, finding: found }
      : { skipped: found.message, leftOutBy: 'exception', finding: found }
  return { checks: [toCheck('matchConditions', found)], finding: found }
}

export function findUndecidedSelector(namespace: string | undefined): PolicyOutcome {
  return getOutcome(
    'unknown',
    describeMissingNamespace(namespace),
    'matchConstraints.namespaceSelector',
  )
}

export function getOutcome(
  status: PolicyCheck['status'],
  message: string,
  check = 'matchConditions',
): PolicyOutcome {
  return { checks: [{ check, status, message, images: [] }] }
}

/** One condition that is certainly false overrides any unknown ones. */
export async function falseCondition(
  prepared: PreparedPolicy,
  exam: Examination,
): Promise<string | undefined> {
  const { view, callCache } = exam
  const matchConstraints = { ...prepared.policy.matchConstraints, namespaceSelector: {} }
  const policy = { ...prepared.policy, matchConstraints }
  for (const condition of prepared.matchConditions) {
    const alone = { ...prepared, policy, matchConditions: [condition] }
    const { value, unknownReasons } = await callCache.watch(() =>
      withLookups(exam, (lookups) => matchConditions(alone, view, lookups(policy))),
    )
    if (value.status === 'unmatched' && !unknownReasons.some(({ isGuess }) => isGuess))
      return condition.name
  }
  return undefined
}
