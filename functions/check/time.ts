import type { InstanceState } from '#shared/engine/instance.ts'
import { canForesee, describeTimedFailure, foreseeFailures } from '#shared/engine/time/foresee.ts'
import { replanSelected } from '#shared/engine/time/operators.ts'
import type { EngineDecision } from '#shared/engine/types.ts'
import { type CompiledPolicy, policyId, policyKey } from '#shared/policy/types.ts'
import type { Result } from './keys.ts'

/**
 * Adds to each pass the time from which the Pod will fail that policy, if that is soon. `evaluate`
 * runs the phase again, on an instance that has cached what the first run has verified.
 */
export async function withEnds(
  results: readonly Result[],
  policies: readonly CompiledPolicy[],
  instance: InstanceState,
  evaluate: (instance: InstanceState) => Promise<EngineDecision>,
): Promise<readonly Result[]> {
  const passed = new Set(results.filter(({ state }) => state === 'ok').map(({ name }) => name))
  const timed = policies.filter((each) => passed.has(policyId(each)) && canForesee(each))
  if (timed.length === 0) return results
  const failures = await foreseeFailures(instance.options.now(), async (replan) => {
    const applied = (await evaluate(replanSelected(instance, replan))).applied?.() ?? []
    return (key) => {
      const found = applied.find(({ policy }) => policy === key)
      if (found?.status !== 'fail' && found?.status !== 'error') return undefined
      return { message: found.message, isCertain: found.status === 'fail' }
    }
  })
  return results.map((result) => {
    const policy = timed.find((each) => policyId(each) === result.name)
    const failure = policy && failures.find((each) => each.policy === policyKey(policy))
    if (failure === undefined) return result
    const until = new Date(failure.at).toISOString()
    return { ...result, until, message: describeTimedFailure(failure) }
  })
}
