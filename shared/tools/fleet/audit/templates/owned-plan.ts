import { mayTrustControllers } from '../../../../policy/controllers.ts'
import { selectsAll } from '../../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../../../../policy/types.ts'
import type { VariantPlan } from '../objects/plan.ts'
import { type AuditPlan, planPolicy, whySkipped } from '../policies.ts'

/**
 * Adds the autogen variants to a plan of image policies. Admission leaves an owned ReplicaSet or Job
 * to its Pods, except where a policy may treat those differently. It then judges the workload's
 * tags by their digests, and pins none of them.
 */
export function planOwned(all: readonly CompiledPolicy[], plan: AuditPlan): VariantPlan {
  const variants = all.flatMap((policy) => {
    const written = isImagePolicy(policy) && plan.policies.get(policyKey(policy))?.policy
    const isAudited = written && whySkipped(written) === undefined
    return isAudited ? planPolicy(policy, plan.exceptions).policy : []
  })
  return { ...plan, variants }
}

/** False if each policy treats all Pods of a namespace alike, and so leaves owned workloads to them. */
export function mayTellPodsApart({ variants }: VariantPlan): boolean {
  return variants.some(
    (policy) =>
      policy.matchConditions.length + policy.exceptions.length > 0 ||
      !selectsAll(policy.matchConstraints.objectSelector ?? {}) ||
      mayTrustControllers(policy),
  )
}
