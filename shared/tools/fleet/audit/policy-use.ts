import type { AppliedPolicy } from '../../../engine/types.ts'
import { isImagePolicy } from '../../../policy/types.ts'
import { listEvaluatedImages } from './replay.ts'

/** What one policy did with a Pod or another object. */
export interface PolicyUse {
  policy: string
  kind: string
  /** False if it matched no image, or exceptions exempted everything that it matched. */
  hasEvaluated: boolean
  hasExceptions: boolean
  /** All references that it has evaluated or exempted, as the engine saw them. */
  references: readonly string[]
}

export function toPolicyUse(result: AppliedPolicy): PolicyUse {
  const { policy, kind, status, isExempt, exceptions } = result
  const evaluated = listEvaluatedImages(result)
  const hasFailed = status === 'fail' || status === 'error'
  return {
    policy,
    kind,
    hasEvaluated: hasFailed || (isImagePolicy(result) ? evaluated.length > 0 : !isExempt),
    hasExceptions: exceptions.length > 0,
    references: [...evaluated, ...(result.exempted?.keys() ?? [])],
  }
}

/**
 * Returns a `toPolicyUse` that reuses equal results. That saves memory, because every object keeps
 * one result for each policy.
 */
export function sharePolicyUses(): (result: AppliedPolicy) => PolicyUse {
  const known = new Map<string, PolicyUse>()
  return (result) => {
    const use = toPolicyUse(result)
    const key = `${use.kind} ${use.policy} ${use.hasEvaluated} ${use.hasExceptions}`
    if (!known.has(key)) known.set(key, use)
    return known.get(key) ?? use
  }
}
