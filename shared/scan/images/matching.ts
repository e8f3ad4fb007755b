import { applyPolicies } from '../../engine/apply-policies.ts'
import { matchConditions } from '../../policy/evaluate.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { matchesNamespace } from '../../policy/selector.ts'
import type { AppliedImagePolicy, Examination } from './checks.ts'
import { missingNamespace } from './doubts.ts'
import type { ImageCheck, ImageOutcome } from './types.ts'

/** Applies namespace selector, match conditions and exceptions. An outcome if they settle the matter. */
export async function matchPolicy(
  prepared: PreparedPolicy,
  exam: Examination,
): Promise<AppliedImagePolicy | ImageOutcome> {
  const { view, callCache, call, instance, resolver } = exam
  const { value: applied, doubts } = await callCache.watch(() =>
    applyPolicies([prepared], view, { call, instance, resolver }),
  )
  const [doubt] = doubts
  if (doubt === undefined && applied.policies.length > 0)
    return { prepared, exemption: applied.exemptions.get(prepared) }
  const unmet = await falseCondition(prepared, exam)
  if (unmet !== undefined) return { skipped: `match condition ${unmet} is false` }
  const { namespaceSelector } = prepared.policy.matchConstraints
  if (
    view.namespace.state.status === 'unknown' &&
    matchesNamespace(namespaceSelector, view.request) === undefined
  ) {
    return undecidedSelector(view.request.namespace)
  }
  if (doubt !== undefined) return outcomeOf('unknown', doubt.message)
  const [found] = applied.findings
  if (found === undefined) return { skipped: 'its namespaceSelector does not match' }
  if (found.exempt) return found.status === 'pass' ? { checks: [] } : { skipped: found.message }
  return outcomeOf(found.failedOpen ? 'tolerated' : 'failed', found.message)
}

export function undecidedSelector(namespace: string | undefined): ImageOutcome {
  return outcomeOf('unknown', missingNamespace(namespace), 'matchConstraints.namespaceSelector')
}

export function outcomeOf(
  status: ImageCheck['status'],
  message: string,
  check = 'matchConditions',
): ImageOutcome {
  return { checks: [{ check, status, message, images: [] }] }
}

/** One condition that is false for certain outweighs all that is unknown. */
async function falseCondition(
  prepared: PreparedPolicy,
  { view, callCache }: Examination,
): Promise<string | undefined> {
  const matchConstraints = { ...prepared.policy.matchConstraints, namespaceSelector: {} }
  const policy = { ...prepared.policy, matchConstraints }
  for (const condition of prepared.matchConditions) {
    const alone = { ...prepared, policy, matchConditions: [condition] }
    const { value, doubts } = await callCache.watch(() => matchConditions(alone, view))
    if (value.status === 'unmatched' && !doubts.some(({ isGuess }) => isGuess))
      return condition.name
  }
  return undefined
}
