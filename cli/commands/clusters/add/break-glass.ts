import { KubeStatusError } from '#shared/cluster/kube-client.ts'
import { UNGUARDED } from '#shared/tools/fleet/inspect/cluster/break-glass.ts'
import { getCollection, type Write } from '#shared/tools/fleet/rbac/apply.ts'
import { createBreakGlassPolicy } from '#shared/tools/fleet/rbac/break-glass.ts'
import { BREAK_GLASS_POLICY } from '#shared/tools/webhook/selectors.ts'
import type { Plan } from '../carry-out.ts'
import { planPolicies } from './admission-policies.ts'
import type { Inspected } from './inspect.ts'

/**
 * Plans the policy that guards the break-glass label. The writes are dry-run, because a managed
 * platform or the login's roles may refuse them, and the cluster can be added without.
 */
export async function planBreakGlass(plan: Plan, { client }: Inspected): Promise<Write[]> {
  try {
    const writes = await planPolicies(client, createBreakGlassPolicy())
    for (const { object } of writes)
      await client.apply(getCollection(object.kind), object, { force: true, dryRun: true })
    return writes
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError && thrown.code === 'CLUSTER_REFUSED')) throw thrown
    plan.warnings.push(
      `the policy ${BREAK_GLASS_POLICY} could not be set up (${thrown.message}), and without it ${UNGUARDED}: have an administrator run \`countersign clusters add ${plan.cluster}\``,
    )
    return []
  }
}
