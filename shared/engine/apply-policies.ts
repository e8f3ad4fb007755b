import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { type Applied, applyConditions } from './evaluation.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import { withLookups } from './host-calls/lookups.ts'
import { learnNamespace } from './host-calls/namespace.ts'
import type { EngineRun } from './instance.ts'

/**
 * Applies match conditions and exceptions to the selected policies, reading the request's namespace
 * from the cluster when one of them needs it. The conditions' lookups go through `callCache`, if
 * there is one.
 */
export async function applyPolicies(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun & { callCache?: CallCache },
): Promise<Applied> {
  const { call, instance, resolver } = run
  await learnNamespace(selected, view, resolver, 'match')
  const applied = await withLookups(run, (lookups) =>
    applyConditions(selected, view, {
      now: instance.options.now,
      enabled: call.exceptions,
      lookups,
    }),
  )
  await learnNamespace(applied.policies, view, resolver, 'evaluation')
  return applied
}
