import { groupsOf } from '../../grouped.ts'
import type { Listing, ListingPorts } from '../audit/listing.ts'
import type { FormPorts } from '../audit/pinning/forms.ts'
import type { AuditFinding, ClusterAudit, UndecidedPolicy } from '../audit/report.ts'
import { WorkloadIndex } from '../audit/workloads.ts'
import type { Fault } from './faults.ts'
import { type Found, listNativeFaults } from './workloads.ts'

/**
 * Adds a finding to each workload whose next Pod the cluster's own admission policies refuse, and
 * says which of them were not read or could not be decided.
 */
export async function addNativeFindings(
  audited: ClusterAudit,
  listing: Listing,
  ports: ListingPorts & FormPorts,
): Promise<ClusterAudit> {
  const { unread } = listing.native
  const found = await listNativeFaults(listing, ports)
  const index = new WorkloadIndex(audited.workloads)
  for (const { workload, fault, isNew } of found.filter((each) => each.fault.isRefusal))
    index.update(workload.namespace, workload.owner, (before) => ({
      ...before,
      ...(before.pods.length === 0 && { isIdle: true }),
      findings: [...before.findings, toFinding(fault, isNew)],
    }))
  const undecided = groupUndecided(found.filter((each) => !each.fault.isRefusal))
  return {
    ...audited,
    ...(found.length > 0 && { workloads: index.toList() }),
    ...(unread.length + undecided.length > 0 && { nativePolicies: { unread, undecided } }),
  }
}

function toFinding({ policy, message }: Fault, isNew: boolean | undefined): AuditFinding {
  return {
    type: 'cannot-restart',
    policy: policy?.name,
    policyKind: policy?.kind,
    message: `the cluster's ${policy?.kind} would refuse the next Pod or Job: ${message}`,
    images: [],
    reasons: [],
    pods: [],
    ...(isNew !== undefined && { isNew }),
  }
}

function groupUndecided(found: readonly Found[]): UndecidedPolicy[] {
  return groupsOf(found, ({ fault }) => JSON.stringify(fault)).map((same) => {
    const [{ fault }] = same
    const workloads = same.map(({ workload: { namespace, owner } }) => ({
      namespace,
      kind: owner.kind,
      name: owner.name,
    }))
    const { policy, message } = fault
    return { ...(policy && { policy: policy.name, policyKind: policy.kind }), message, workloads }
  })
}
