import { mayTrustControllers } from '../../../../policy/controllers.ts'
import { selectsAll } from '../../../../policy/selector.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../../../../policy/types.ts'
import type { VariantPlan } from '../objects/plan.ts'
import { type AuditPlan, planPolicy } from '../policies.ts'

/**
 * Adds the autogen variants to a plan of image policies. Admission normally skips an owned
 * ReplicaSet or Job, because its Pods are evaluated. If a policy may treat those Pods differently,
 * admission evaluates the workload too, with the digests of its tags, and pins nothing.
 */
export function planOwned(all: readonly CompiledPolicy[], plan: AuditPlan): VariantPlan {
  // A policy that is not audited may still be the signer that default deny needs.
  const variants = all
    .filter((policy) => isImagePolicy(policy) && plan.policies.has(policyKey(policy)))
    .map((policy) => planPolicy(policy, plan.exceptions).policy)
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
