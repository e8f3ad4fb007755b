import { getSignerSetting } from '../../../../policy/default-deny.ts'
import { type CompiledPolicy, isValidatingKind, policyKey } from '../../../../policy/types.ts'
import { grouped } from '../../../grouped.ts'
import { listNeeds, type ResourceNeed } from '../../needs.ts'
import { type AuditedCluster, type AuditPlan, planPolicy, whySkipped } from '../policies.ts'
import { isNewOrChangedDeny } from '../what-if.ts'

export interface VariantPlan extends AuditPlan {
  /** The policies that are audited and their autogen variants, as the engine evaluates them. */
  variants: readonly CompiledPolicy[]
}

/** The ValidatingPolicies of one cluster. */
export interface ObjectPlan extends VariantPlan {
  needs: readonly ResourceNeed[]
  /** In a what-if, the keys of the policies that would deny, and are new or changed. */
  changed: ReadonlySet<string>
}

export function planObjectAudit(
  all: readonly CompiledPolicy[],
  cluster: AuditedCluster,
  current?: readonly CompiledPolicy[],
): ObjectPlan {
  const exceptions = cluster.exceptions && new Set(cluster.exceptions)
  const own = all.filter(
    (policy) =>
      isValidatingKind(policy.kind) && (cluster.policies?.includes(policyKey(policy)) ?? true),
  )
  const written = own.filter(({ autogen }) => autogen === undefined)
  const audited = written.filter((policy) => whySkipped(policy) === undefined)
  const keys = new Set(audited.map(policyKey))
  const variants = own
    .filter((policy) => keys.has(policyKey(policy)))
    .map((policy) => planPolicy(policy, exceptions).policy)
  return {
    policies: new Map(written.map((each) => [policyKey(each), planPolicy(each, exceptions)])),
    routes: [...grouped(audited, ({ namespace }) => namespace)].map(([namespace, some]) => ({
      scope: namespace === undefined ? 'vpol' : 'nvpol',
      granted: new Set(some.map(policyKey)),
      namespace,
    })),
    exceptions,
    signerSetting: getSignerSetting(cluster),
    variants,
    needs: listNeeds(variants),
    changed: new Set(
      audited.filter((each) => current && isNewOrChangedDeny(each, current)).map(policyKey),
    ),
  }
}
