import { Cache } from '../../../cache.ts'
import { outsideNeeds } from '../../../policy/outside.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { PodVerdict } from './evaluate-pod.ts'
import { type ObjectPlan, planObjectAudit, type VariantPlan } from './objects/plan.ts'
import type { RunningPod } from './pod.ts'
import {
  type AuditedCluster,
  type AuditPlan,
  getPinning,
  getPlanOptions,
  planAudit,
} from './policies.ts'
import { createPodKey } from './reads.ts'
import { planMutations } from './templates/mutations.ts'
import { planOwned } from './templates/owned-plan.ts'

/**
 * How many verdicts are cached across clusters, and how many characters a key may have. Together
 * they limit the cache to 40 MB.
 */
const MAX_SHARED_VERDICTS = 10_000
const MAX_SHARED_KEY_CHARS = 4000

/** What the clusters with the same policies, exceptions and settings share. */
export interface SharedPlan {
  plan: AuditPlan
  /** In a what-if, the policies that are in force. `plan` then has the proposed ones. */
  current: AuditPlan | undefined
  /** The proposed and the current ValidatingPolicies. */
  objects: { plan: ObjectPlan; current: ObjectPlan | undefined }
  /** The image policies again, for the ReplicaSets and Jobs that controllers create. */
  owned: { plan: VariantPlan; current: VariantPlan | undefined }
  /** The MutatingPolicies, for the Jobs and Pods that templates would make. */
  mutations: { plan: VariantPlan; current: VariantPlan | undefined }
  /** Returns the same key for Pods that the policies cannot tell apart. */
  getKey: (pod: RunningPod) => string
  /** The same for the MutatingPolicies. It is undefined if there are none. */
  getMutationKey: SharedPlan['getKey'] | undefined
  /** Reuses another cluster's verdict for this key if it is valid here too, or calls `evaluate`. */
  share(key: string, evaluate: () => Promise<PodVerdict>): Promise<PodVerdict>
}

/** Returns the function that gives each cluster its plan. */
export function createPlanner(
  policies: readonly CompiledPolicy[],
  current: readonly CompiledPolicy[] | undefined,
): (cluster: AuditedCluster) => Promise<SharedPlan> {
  const known = new Map<string, Promise<SharedPlan>>()
  const create = async (cluster: AuditedCluster): Promise<SharedPlan> => {
    const audited = await planAudit(policies, cluster)
    // A what-if asks what happens once the cluster enforces the policies.
    const enforcing = current && { pinning: getPinning({ ...cluster, mode: 'enforce' }) }
    const plan = { ...audited, ...enforcing }
    const before = current && inMode(await planAudit(current, cluster), cluster)
    const mutations = {
      plan: planMutations(policies, cluster),
      current: current && inMode(planMutations(current, cluster), cluster),
    }
    const mutating = [mutations.plan, mutations.current]
      .flatMap((each) => each?.variants ?? [])
      .filter(({ autogen }) => !autogen)
    return {
      ...(await sharePlan(plan, before)),
      getMutationKey: mutating.length > 0 ? await createPodKey(mutating) : undefined,
      objects: {
        plan: planObjectAudit(
          policies,
          cluster,
          current && cluster.mode === 'audit' ? [] : current,
        ),
        current: current && inMode(planObjectAudit(current, cluster), cluster),
      },
      mutations,
      owned: {
        plan: planOwned(policies, plan),
        current: current && before && planOwned(current, before),
      },
    }
  }
  return (cluster) => {
    const key = JSON.stringify([
      cluster.policies,
      cluster.exceptions,
      getPlanOptions(cluster),
      current && cluster.mode,
      getPinning(cluster),
    ])
    const shared = known.get(key) ?? create(cluster)
    known.set(key, shared)
    return shared
  }
}

function inMode<Plan extends AuditPlan>(plan: Plan, { mode }: AuditedCluster): Plan {
  return { ...plan, isAuditOnly: mode === 'audit' }
}

async function sharePlan(
  plan: AuditPlan,
  current: AuditPlan | undefined,
): Promise<Omit<SharedPlan, 'objects' | 'owned' | 'mutations' | 'getMutationKey'>> {
  const planned = [...plan.policies.values(), ...(current?.policies.values() ?? [])]
  const policies = planned.map(({ policy }) => policy)
  // Namespace labels and other objects differ between clusters.
  const readsCluster = policies.flatMap(outsideNeeds).some((need) => need.of !== 'http')
  const verdicts = new Cache<Promise<PodVerdict>>(MAX_SHARED_VERDICTS)
  return {
    plan,
    current,
    getKey: await createPodKey(policies),
    share(key, evaluate) {
      if (readsCluster || key.length > MAX_SHARED_KEY_CHARS) return evaluate()
      const verdict = verdicts.get(key, 0) ?? evaluate()
      verdicts.set(key, verdict, Number.POSITIVE_INFINITY)
      return verdict
    },
  }
}
