import { applyPolicies } from '../../engine/apply-policies.ts'
import { matchConditions } from '../../policy/evaluate.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { matchesNamespace } from '../../policy/selector.ts'
import type { AppliedImagePolicy, Examination } from './checks.ts'
import type { ImageCheck, ImageOutcome } from './types.ts'
import { describeMissingNamespace } from './unknown.ts'

/**
 * Applies the namespace selector, match conditions and exceptions. Returns an outcome if they
 * decide.
 */
export async function matchPolicy(
  prepared: PreparedPolicy,
  exam: Examination,
): Promise<AppliedImagePolicy | ImageOutcome> {
  const { view, callCache, call, instance, resolver } = exam
  const { value: applied, unknownReasons } = await callCache.watch(() =>
    applyPolicies([prepared], view, { call, instance, resolver }),
  )
  const [unknownReason] = unknownReasons
  if (unknownReason === undefined && applied.policies.length > 0)
    return { prepared, exemption: applied.exemptions.get(prepared) }
  const unmet = await falseCondition(prepared, exam)
  if (unmet !== undefined) return { skipped: `match condition ${unmet} is false` }
  const { namespaceSelector } = prepared.policy.matchConstraints
  if (
    view.namespace.state.status === 'unknown' &&
    matchesNamespace(namespaceSelector, view.request) === undefined
  ) {
    return findUndecidedSelector(view.request.namespace)
  }
  if (unknownReason !== undefined) return getOutcome('unknown', unknownReason.message)
  const [found] = applied.findings
  if (found === undefined) return { skipped: 'its namespaceSelector does not match' }
  if (found.exempt) return found.status === 'pass' ? { checks: [] } : { skipped: found.message }
  return getOutcome(found.failedOpen ? 'tolerated' : 'failed', found.message)
}

export function findUndecidedSelector(namespace: string | undefined): ImageOutcome {
  return getOutcome(
    'unknown',
    describeMissingNamespace(namespace),
    'matchConstraints.namespaceSelector',
  )
}

export function getOutcome(
  status: ImageCheck['status'],
  message: string,
  check = 'matchConditions',
): ImageOutcome {
  return { checks: [{ check, status, message, images: [] }] }
}

/** One condition that is certainly false overrides any unknown ones. */
async function falseCondition(
  prepared: PreparedPolicy,
  { view, callCache }: Examination,
): Promise<string | undefined> {
  const matchConstraints = { ...prepared.policy.matchConstraints, namespaceSelector: {} }
  const policy = { ...prepared.policy, matchConstraints }
  for (const condition of prepared.matchConditions) {
    const alone = { ...prepared, policy, matchConditions: [condition] }
    const { value, unknownReasons } = await callCache.watch(() => matchConditions(alone, view))
    if (value.status === 'unmatched' && !unknownReasons.some(({ isGuess }) => isGuess))
      return condition.name
  }
  return undefined
}
