import { KubeStatusError } from '#shared/cluster/kube-client.ts'
import { describeLack } from '#shared/tools/fleet/inspect/cluster/break-glass.ts'
import { getCollection, type Write } from '#shared/tools/fleet/rbac/apply.ts'
import { createBreakGlassPolicies } from '#shared/tools/fleet/rbac/break-glass.ts'
import { BREAK_GLASS_POLICY } from '#shared/tools/webhook/selectors.ts'
import type { Plan } from '../carry-out.ts'
import { planPolicies } from './admission-policies.ts'
import type { Inspected } from './inspect.ts'

/**
 * Plans the policies that guard and record break-glass. The writes are dry-run, because a managed
 * platform or the login's roles may refuse them, and the cluster can be added without.
 */
export async function planBreakGlass(plan: Plan, { client }: Inspected): Promise<Write[]> {
  const allowed: Write[] = []
  let name = BREAK_GLASS_POLICY
  try {
    const writes = await planPolicies(client, createBreakGlassPolicies())
    for (const write of writes) {
      const { object } = write
      name = object.metadata.name
      await client.apply(getCollection(object.kind), object, { force: true, dryRun: true })
      allowed.push(write)
    }
  } catch (thrown) {
    if (!(thrown instanceof KubeStatusError && thrown.code === 'CLUSTER_REFUSED')) throw thrown
    plan.warnings.push(
      `the policy ${name} could not be set up (${thrown.message}), and without it ${describeLack(name)}: have an administrator run \`countersign clusters add ${plan.cluster}\``,
    )
  }
  return allowed
}
