import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { type Applied, applyConditions } from './evaluation.ts'
import { learnNamespace } from './host-calls/namespace.ts'
import type { EngineRun } from './instance.ts'

/**
 * Applies match conditions and exceptions to the selected policies, reading the request's namespace
 * from the cluster when one of them needs it.
 */
export async function applyPolicies(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  { call, instance, resolver }: EngineRun,
): Promise<Applied> {
  await learnNamespace(selected, view, resolver, 'match')
  const applied = applyConditions(selected, view, instance.options.now, call.exceptions)
  await learnNamespace(applied.policies, view, resolver, 'evaluation')
  return applied
}
