import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { filterByUpdate, onlyScalesDown } from '../policy/update/validating.ts'
import { FactSet } from '../seal/facts.ts'
import { applyPolicies } from './apply-policies.ts'
import { evaluateAll, type Finding } from './evaluation.ts'
import { withoutMatchedPods } from './existing/controlled.ts'
import { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun } from './instance.ts'
import { withEndedExceptions } from './messages/ended-exceptions.ts'

/**
 * Evaluates the ValidatingPolicies of a call with the scope `vpol` or `nvpol`. No seal is opened,
 * and none of the allowances for objects with images applies.
 */
export async function judgeValidating(view: RequestView, run: EngineRun): Promise<Finding[]> {
  const { call, instance, resolver } = run
  const selected = await instance.select(view.request, call)
  const concerned = await withoutExcused(selected, view, run)
  const { policies, exemptions, findings } = await applyPolicies(concerned, view, run)
  const callCache = new CallCache(new FactSet(), { isSealed: () => false })
  const evaluated = await evaluateAll(policies, view, { callCache, resolver, exemptions })
  return withEndedExceptions([...findings, ...evaluated], view, run)
}

/** Drops the ValidatingPolicies that an update does not have to pass. */
export async function withoutExcused(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<readonly PreparedPolicy[]> {
  const { judgesEveryUpdate, workload } = run.call
  if (view.request.operation !== 'UPDATE' || judgesEveryUpdate) return selected
  const concerned = filterByUpdate(selected, view, workload)
  return onlyScalesDown(view.request) ? withoutMatchedPods(concerned, view, run) : concerned
}
