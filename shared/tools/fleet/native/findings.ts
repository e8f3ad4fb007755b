import { groupsOf } from '../../grouped.ts'
import type { Listing, ListingPorts } from '../audit/listing.ts'
import { getOwnerKey } from '../audit/owners.ts'
import { listWorkloadsOnce } from '../audit/replaced.ts'
import type { AuditFinding, ClusterAudit, UndecidedPolicy } from '../audit/report.ts'
import { WorkloadIndex } from '../audit/workloads.ts'
import { listReplacedWorkloads, type ReplacedWorkload } from '../verified-list/workloads.ts'
import { createNativeAdmission, type NativeAdmission } from './admission.ts'
import type { Fault } from './faults.ts'
import { findFaults, isSamePolicy, type VerdictOptions } from './verdict.ts'

/**
 * Adds a finding to each workload whose next Pod the cluster's own admission policies refuse, and
 * says which of them were not read or could not be decided.
 */
export async function addNativeFindings(
  audited: ClusterAudit,
  listing: Listing,
  ports: ListingPorts,
): Promise<ClusterAudit> {
  const { model, unread } = listing.native
  const native = model && createNativeAdmission(model, listing.contents.namespaces)
  const found = native ? await listFaults(native, listing, ports) : []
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

interface Found {
  workload: ReplacedWorkload
  fault: Fault
  /** Set in a what-if. */
  isNew: boolean | undefined
}

async function listFaults(
  native: NativeAdmission,
  listing: Listing,
  ports: ListingPorts,
): Promise<Found[]> {
  const { plan, mutations } = listing.shared
  const mayPin = [...plan.policies.values()].some(({ policy }) => policy.mutateDigest)
  const check = ({ next }: ReplacedWorkload, options: VerdictOptions) =>
    next
      .filter(({ mutated }) => mutated === undefined)
      .flatMap((pod) => findFaults(native, pod, options))
  const getKey = ({ namespace, owner }: ReplacedWorkload) => getOwnerKey(namespace, owner)
  const current = new Map((await listCurrent(listing, ports)).map((each) => [getKey(each), each]))
  const found: Found[] = []
  for (const workload of await listWorkloadsOnce(listing, ports)) {
    await ports.onProgress?.('evaluated', 0)
    const before = current.get(getKey(workload))
    // No running Pod excuses a refusal here, so that only the MutatingPolicies make the difference.
    const known = before && check(before, { mayPin, isNew: () => true })
    const isNew = (fault: Fault) => known?.every((each) => !isSamePolicy(each, fault)) ?? false
    const faults = check(workload, { mayPin, isNew })
    for (const [fault] of groupsOf(faults, (each) => JSON.stringify([each.isRefusal, each.policy])))
      found.push({ workload, fault, isNew: mutations.current && isNew(fault) })
  }
  return found
}

/** In a what-if with MutatingPolicies, lists the workloads as the current ones would change them. */
async function listCurrent(listing: Listing, ports: ListingPorts): Promise<ReplacedWorkload[]> {
  const { plan, current } = listing.shared.mutations
  if (current === undefined || plan.variants.length + current.variants.length === 0) return []
  const shared = { ...listing.shared, mutations: { plan: current, current: undefined } }
  return listReplacedWorkloads({ ...listing, shared }, ports)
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
