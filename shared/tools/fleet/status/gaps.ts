import { joinPolicies, MAX_NAMED_POLICIES } from '../../../listing.ts'
import { isExpired } from '../../../policy/exemption.ts'
import { matchesPodCreation } from '../../../policy/match.ts'
import {
  type CompiledException,
  type CompiledPolicy,
  isImagePolicy,
  policyKey,
  policyKeys,
  type SkippedPolicy,
} from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { note, type Problem } from '../inspect/problems.ts'
import { adviseUpdate } from '../inspect/static-webhooks.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'

// Finds the mistakes in the files that leave a cluster open although everything is deployed and synced.

/** `now` is epoch milliseconds. */
type Timed = DeployedCluster & { now: number }

/** The exceptions in force that exempt every request from this policy. */
export function listWideExceptions(
  policy: CompiledPolicy,
  { cluster, now }: Timed,
): CompiledException[] {
  const exemptsAll = ({ images, allowedValues }: CompiledException) =>
    images === undefined
      ? allowedValues === undefined
      : isImagePolicy(policy) && images.some((glob) => /^\*+$/.test(glob))
  return policy.exceptions.filter(
    (each) =>
      (cluster.exceptions?.includes(each.name) ?? true) &&
      !isExpired(each, now) &&
      each.matchConditions.length === 0 &&
      exemptsAll(each),
  )
}

export function noteGaps(subject: Timed): Problem[] {
  const { deployment, cluster, hash } = subject
  const policies = selectPolicies(deployment, cluster, hash).filter(({ autogen }) => !autogen)
  const wide = policies.flatMap((policy) =>
    listWideExceptions(policy, subject).map((exception) => ({ policy, exception })),
  )
  return [
    ...groupsOf(wide, ({ exception }) => exception.name).map((same) =>
      note(
        'exception-too-wide',
        `exception ${same[0].exception.name} has no conditions, so it exempts everything in every namespace from ${same.map(({ policy }) => policyKey(policy)).join(', ')}`,
        `give it matchConditions or name its images in ${same[0].exception.source}, and deploy`,
      ),
    ),
    ...noteNoImagePolicy(subject, policies.filter(isImagePolicy)),
  ]
}

/** Names the policies of the folder that `ignoreOtherKinds` leaves out. */
export function noteSkippedPolicies(skipped: readonly SkippedPolicy[]): Problem[] {
  if (skipped.length === 0) return []
  const names = skipped.map(({ kind, key }) => `${kind} ${key}`).join(', ')
  return [
    note(
      'skipped-policy',
      `the config skips these policies because of ignoreOtherKinds, so Countersign does not apply them: ${names}`,
      'keep the engine that runs them, or see whether `countersign migrate --validate` translates them',
    ),
  ]
}

/** The image policies of the project that `clusters[].policies` leaves out. */
export function listUnlistedPolicies({ deployment, cluster }: DeployedCluster): CompiledPolicy[] {
  return deployment.policies.filter(
    (each) =>
      isImagePolicy(each) && !each.autogen && cluster.policies?.includes(policyKey(each)) === false,
  )
}

export function adviseListing({ cluster, tool }: DeployedCluster): string {
  return `add it to the cluster's policies in the config, then deploy and ${adviseUpdate({ ...cluster, tool }, 'sync')}`
}

/**
 * Notes that no image policy of the cluster applies to new Pods. A project without any image policy
 * gets no note, because it is presumably not meant to verify images.
 */
function noteNoImagePolicy(subject: DeployedCluster, own: readonly CompiledPolicy[]): Problem[] {
  if (own.some(({ matchConstraints }) => matchesPodCreation(matchConstraints))) return []
  if (own.length > 0)
    return [
      note(
        'missing-policy',
        `no image policy of the cluster matches the creation of Pods, so a Pod may run any image: ${joinPolicies(policyKeys(own))}`,
        `add pods with the operation CREATE to the resourceRules of each, then deploy and ${adviseUpdate({ ...subject.cluster, tool: subject.tool }, 'sync')}`,
      ),
    ]
  const unlisted = policyKeys(listUnlistedPolicies(subject))
  if (unlisted.length === 0) return []
  return [
    note(
      'missing-policy',
      `the cluster has no image policy, so no image is verified: clusters[].policies does not list ${unlisted.length > MAX_NAMED_POLICIES ? joinPolicies(unlisted) : unlisted.join(' or ')}`,
      adviseListing(subject),
    ),
  ]
}
