import { findCluster, isOtherCode, listPolicies } from '#shared/deployment/changes.ts'
import type { DescribedPolicy, Description } from '#shared/deployment/description.ts'
import type { PinningInForce } from '#shared/tools/fleet/audit/pinning/forms.ts'
import type { PinningCheck } from '#shared/tools/fleet/native/pinning-check.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import type { Job } from '../job.ts'
import type { ReadCluster } from './clusters.ts'
import { listNames } from './denials.ts'
import type { Fault } from './faults.ts'
import { getAdmission, type Serving } from './serving.ts'

// The serving version reports only hashes of its policies. So it is known to pin as the files do only
// for the policies that have not changed, and only if its code is the same.

export interface ServingPinning extends PinningInForce {
  /** The new version pins the same tags. */
  isSame: boolean
}

/** Finds what is known of the digests that a cluster's Pods get today. */
export function findServingPinning(
  read: ReadCluster,
  serving: Serving | undefined,
  files: Description,
): ServingPinning {
  const { cluster } = read.subject
  const before = serving?.description
  const [old, next] = [findCluster(before, cluster.name), findCluster(files, cluster.name)]
  const is = next && next.mode !== 'audit' ? listPolicies(files, next).filter(isImagePolicy) : []
  if (getAdmission(serving, read) !== 'answered' || old?.mode === 'audit')
    return { unchanged: new Set(), isSame: is.length === 0 }
  if (before === undefined || old === undefined || isOtherCode(before, files))
    return { unchanged: new Set(), mayAlsoPin: 'any', isSame: false }
  const mayPin = ({ effect }: DescribedPolicy) => effect === 'deny'
  const was = listPolicies(before, old).filter(isImagePolicy).filter(mayPin)
  const proposed = new Set(is.map(identify))
  const kept = was.filter((each) => proposed.has(identify(each)))
  const isLost = kept.length < was.length
  return {
    unchanged: new Set(kept.map(({ key }) => key)),
    ...(isLost && { mayAlsoPin: 'any' }),
    isSame: !isLost && kept.length === is.filter(mayPin).length,
  }
}

/** The ID of any other policy has its kind before its key. */
function isImagePolicy({ id, key }: DescribedPolicy): boolean {
  return id === key
}

function identify({ id, hash, exemptions }: DescribedPolicy): string {
  return JSON.stringify([id, hash, exemptions.map((each) => each.hash).sort()])
}

const CHANGE = 'this deployment may change which images get a digest'

/** `couldDenyMore` is false for a deployment that has to pass in an emergency. */
export function describePinningCheck(
  { found, unread, gap }: PinningCheck,
  { cluster, couldDenyMore }: { cluster: string; couldDenyMore: boolean },
  job: Job,
): Fault[] {
  const byPolicy = groupsOf(found, ({ fault }) => JSON.stringify([fault.isRefusal, fault.policy]))
  const faults = byPolicy.map((same): Fault => {
    const { isRefusal, policy, message } = same[0].fault
    const all = same.map(
      ({ workload: { owner, namespace } }) => `${owner.kind} ${namespace}/${owner.name}`,
    )
    const subject = policy ? `${policy.kind} ${policy.name}` : 'admission policies'
    const verb = isRefusal ? 'would' : 'may'
    return {
      kind: isRefusal ? 'denial' : 'note',
      cluster,
      message: `${CHANGE}, and the cluster's ${subject} ${verb} then refuse the Pods of ${listNames(all, job)}: ${message}`,
    }
  })
  if (gap !== undefined) {
    const message = `${CHANGE}, and the cluster's workloads could not be read: ${gap}`
    faults.push({ kind: couldDenyMore ? 'unknown' : 'note', cluster, message })
  }
  if (unread !== undefined) {
    const message = `${CHANGE}, and the cluster's ValidatingAdmissionPolicies, which may read image names, were not read: ${unread} (docs/guides/audit.md#count-the-clusters-own-admission-policies)`
    faults.push({ kind: 'note', cluster, message })
  }
  return faults
}
