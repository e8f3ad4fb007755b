import { lazy } from '../lazy.ts'
import type { RequestView } from '../policy/request-view.ts'
import { filterByUpdate, onlyScalesDown } from '../policy/update/validating.ts'
import { FactSet } from '../seal/facts.ts'
import { applyPolicies } from './apply-policies.ts'
import { evaluateAll } from './evaluation.ts'
import { excuseFailures } from './excuses.ts'
import { withoutMatchedPods } from './existing/controlled.ts'
import type { Finding } from './finding.ts'
import { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun } from './instance.ts'
import { withEndedExceptions } from './messages/ended-exceptions.ts'
import type { Selection } from './policies-to-evaluate.ts'

const loadDebug = lazy(() => import('../policy/update/debug-validations.ts'))

/**
 * Evaluates the ValidatingPolicies of a call with the scope `vpol` or `nvpol`. No seal is opened,
 * and none of the allowances for objects with images applies.
 */
export async function evaluateValidatingPolicies(
  view: RequestView,
  run: EngineRun,
): Promise<readonly Finding[]> {
  const { concerned, skipped, isNew } = await selectValidatingPolicies(view, run)
  run.selected?.push({ policies: [...concerned, ...skipped], view })
  const { policies, exemptions, findings } = await applyPolicies(concerned, view, run)
  const callCache = new CallCache(new FactSet(), { isSealed: () => false })
  const options = { callCache, resolver: run.resolver, exemptions }
  const evaluated = await evaluateAll(policies, view, options)
  const explained = withEndedExceptions([...findings, ...evaluated], view, run)
  return excuseFailures(explained, { view, callCache, isNew }, run)
}

/**
 * Selects the ValidatingPolicies of a call, and skips those that an update does not have to pass.
 * `isNew` is always true in the result.
 */
export async function selectValidatingPolicies(
  view: RequestView,
  run: EngineRun,
): Promise<Selection> {
  const { request } = view
  const selected = await run.instance.select(request, run.call)
  const all = { concerned: selected, skipped: [], isNew: true, keepsTags: false }
  if (request.subResource === 'ephemeralcontainers')
    return { ...all, concerned: await (await loadDebug()).limitValidations(selected, request) }
  if (request.operation !== 'UPDATE' || run.call.forCommand?.evaluatesEveryUpdate) return all
  const changed = filterByUpdate(selected, view, run.call.workload)
  const concerned = onlyScalesDown(request) ? await withoutMatchedPods(changed, view, run) : changed
  return { ...all, concerned, skipped: selected.filter((each) => !concerned.includes(each)) }
}
