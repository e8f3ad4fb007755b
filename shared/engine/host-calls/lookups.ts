import type { Host } from '../../cel/types.ts'
import { MAX_SETTLE_ROUNDS } from '../../limits/cel.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { FactSet } from '../../seal/facts.ts'
import { CallCache, createPass } from './call-cache.ts'
import type { Resolver } from './resolver.ts'

/** Gives the host that answers the match conditions of a policy. */
export type Lookups = (policy: CompiledPolicy) => Host

/**
 * Runs `match` again and again, until the match conditions in it have all that they look up. Few
 * look anything up, so there is no call cache before one does.
 */
export async function withLookups<T>(
  { resolver, callCache }: { resolver: Resolver; callCache?: CallCache },
  match: (lookups: Lookups) => T,
): Promise<T> {
  let calls = callCache
  const lookups: Lookups = (policy) => (call) => {
    calls ??= new CallCache(new FactSet(), { isSealed: () => false })
    return calls.answer(policy, call, createPass())
  }
  for (let round = 1; ; round++) {
    const result = match(lookups)
    const pending = calls?.takePending() ?? []
    if (calls === undefined || pending.length === 0 || round === MAX_SETTLE_ROUNDS) return result
    await resolver.settle(pending, calls)
  }
}
