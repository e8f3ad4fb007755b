import { mayTrustControllers } from '../../../../policy/controllers.ts'
import { selectsAll } from '../../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../../../../policy/types.ts'
import type { VariantPlan } from '../objects/plan.ts'
import { type AuditPlan, planPolicy, whySkipped } from '../policies.ts'

/**
 * Adds the autogen variants to a plan of image policies. Admission normally skips an owned
 * ReplicaSet or Job, because its Pods are evaluated. If a policy may treat those Pods differently,
 * admission evaluates the workload too, with the digests of its tags, and pins nothing.
 */
export function planOwned(all: readonly CompiledPolicy[], plan: AuditPlan): VariantPlan {
  const variants = all.flatMap((policy) => {
    const written = isImagePolicy(policy) && plan.policies.get(policyKey(policy))?.policy
    const isAudited = written && whySkipped(written) === undefined
    return isAudited ? planPolicy(policy, plan.exceptions).policy : []
  })
  return { ...plan, variants }
}

/**
 * True if a policy may treat the Pods of one namespace differently. Only then do owned ReplicaSets
 * and Jobs have to be evaluated.
 */
export function mayTellPodsApart({ variants }: VariantPlan): boolean {
  return variants.some(
    (policy) =>
      policy.matchConditions.length + policy.exceptions.length > 0 ||
      !selectsAll(policy.matchConstraints.objectSelector ?? {}) ||
      mayTrustControllers(policy),
  )
}
