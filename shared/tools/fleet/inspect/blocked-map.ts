import { joinFirst } from '../../../listing.ts'
import { mayShareImages } from '../../../policy/analysis/own-evidence.ts'
import { deniesBareTags } from '../../../policy/bare-tags.ts'
import { denies } from '../../../policy/decide.ts'
import { isDefaultDeny } from '../../../policy/default-deny.ts'
import { selectorKey } from '../../../policy/selector.ts'
import { isOnTrial } from '../../../policy/trial.ts'
import { type CompiledPolicy, isImagePolicy, policyKey } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { selectPolicies } from '../../webhook/cluster-options.ts'
import { findVerifiedLists, type VerifiedLists } from '../../webhook/verified-list/cluster.ts'
import { matchesWorkload, PODS } from '../../webhook/workloads.ts'
import { fail, formatProblem, type Problem } from './problems.ts'
import type { DeployedCluster } from './wanted.ts'

/** A problem names at most this many policies. */
const MAX_NAMES = 5

export interface BlockedMap {
  problem: Problem
  /** The first of the policies whose tags get no digest from the map. */
  policy: CompiledPolicy
}

interface Cause {
  /** The end of a sentence that begins with "because". */
  why: string
  fix: string
}

const NO_TIME: Cause = {
  why: 'the webhooks that fail open leave no time for its twins',
  fix: 'let more image policies share a webhook, end a trial, or set failurePolicy: Fail in the policies that deny; lower timeouts help too, but a policy that denies and fails open then admits more (docs/reference/webhooks.md#twins)',
}

const OR_TURN_OFF = "or remove tags from the cluster's replacements"

/**
 * Says why the digest map that a cluster asks for cannot work. It needs only the files. Audit mode
 * has no such problem, and neither has a cluster in which no image policy denies yet.
 */
export async function findBlockedMap(subject: DeployedCluster): Promise<BlockedMap[]> {
  const { deployment, cluster, hash } = subject
  if (!cluster.replacements?.tags || cluster.mode === 'audit') return []
  const policies = selectPolicies(deployment, cluster, hash).filter(checksNewPods)
  // A default-deny policy leaves the digests to the signers' policies.
  const denying = policies.filter(
    (each) => denies(each) && (pinsTags(each) || !isDefaultDeny(each)),
  )
  if (denying.length === 0) return []
  const files = await findVerifiedLists(subject)
  const isMapped = (policy: CompiledPolicy) =>
    pinsTags(policy) && files.lists.some(({ digestMap }) => digestMap?.policies.includes(policy))
  // Beside a map that works, a policy that does without it is a choice, whose cost an audit shows.
  const blocking = denying.filter((each) => failsClosed(each, subject) && findObstacle(each, files))
  const isUseless = !denying.some(
    (each) => isMapped(each) && !blocking.some((other) => getsEveryPodOf(other, each)),
  )
  const stopping = policies.filter(
    (each) => each.mutateDigest && !deniesBareTags(each) && failsClosed(each, subject),
  )
  const found = denying.flatMap((policy) => {
    const own = findOwnCause(policy, files)
    const cause = own ? isUseless && own : findOtherCause(policy, isMapped(policy), stopping, files)
    return cause ? [{ ...cause, policy }] : []
  })
  return groupsOf(found, ({ why }) => why).map((same) => {
    const [{ why, fix, policy }] = same
    const names = joinFirst(
      same.map((each) => policyKey(each.policy)),
      MAX_NAMES,
    )
    const isClosed = same.some((each) => failsClosed(each.policy, subject))
    const outage = isClosed ? 'an outage' : 'an outage of a registry or a key service'
    const message = `the digest map cannot work for ${same.length === 1 ? 'policy' : 'the policies'} ${names}, because ${why}, so workloads that name those tags do not come back during ${outage}`
    return { problem: fail('digest-map-blocked', message, fix), policy }
  })
}

/** The same problems, as one line each. */
export async function warnOfBlockedMap(subject: DeployedCluster): Promise<string[]> {
  return (await findBlockedMap(subject)).map(({ problem }) => formatProblem(problem))
}

function checksNewPods(policy: CompiledPolicy): boolean {
  return (
    isImagePolicy(policy) &&
    policy.autogen === undefined &&
    matchesWorkload(policy.matchConstraints.resourceRules, PODS, ['CREATE'])
  )
}

function pinsTags(policy: CompiledPolicy): boolean {
  return policy.mutateDigest && deniesBareTags(policy)
}

function failsClosed(policy: CompiledPolicy, { cluster }: DeployedCluster): boolean {
  const isOpen = cluster.webhooks?.forceIgnore || isOnTrial(policy)
  return policy.failurePolicy === 'Fail' && !isOpen
}

/** True only if that is certain from the selectors, the match conditions and the globs. */
function getsEveryPodOf(wide: CompiledPolicy, policy: CompiledPolicy): boolean {
  const isWider = (name: 'namespaceSelector' | 'objectSelector') =>
    [selectorKey(undefined), selectorKey(policy.matchConstraints[name])].includes(
      selectorKey(wide.matchConstraints[name]),
    )
  const listConditions = ({ matchConditions }: CompiledPolicy) =>
    matchConditions.map(({ expression }) => expression.source)
  const listImages = ({ matchImageReferences: all }: CompiledPolicy) =>
    all.length === 0
      ? ['*']
      : all.map((each) => ('glob' in each ? each.glob : each.expression.source))
  const covered = listImages(wide)
  return (
    (wide.namespace ?? policy.namespace) === policy.namespace &&
    isWider('namespaceSelector') &&
    isWider('objectSelector') &&
    listConditions(wide).every((each) => listConditions(policy).includes(each)) &&
    listImages(policy).every((each) => covered.includes('*') || covered.includes(each))
  )
}

function findObstacle(policy: CompiledPolicy, { obstacles }: VerifiedLists) {
  return obstacles.find(
    (each) =>
      each.policy === policy && !['exempt-tags', 'deletion', 'binding'].includes(each.reason),
  )
}

/** Why a policy cannot use the map, whatever the others do. */
function findOwnCause(policy: CompiledPolicy, files: VerifiedLists): Cause | undefined {
  if (!pinsTags(policy))
    return {
      why: 'the map needs both mutateDigest and verifyDigest',
      fix: `set both to true in validationConfigurations, ${OR_TURN_OFF}`,
    }
  const obstacle = findObstacle(policy, files)
  return obstacle && { why: `policy ${policyKey(policy)} ${obstacle.message}`, fix: obstacle.fix }
}

/**
 * Why other policies take the map from this one.
 *
 * @param stopping the policies whose webhook pins, fails closed and can have no twin
 */
function findOtherCause(
  policy: CompiledPolicy,
  isMapped: boolean,
  stopping: readonly CompiledPolicy[],
  { lists }: VerifiedLists,
): Cause | undefined {
  const list = lists.find(({ policies }) => policies.includes(policy))
  if (list === undefined)
    return {
      why: 'another policy of the same webhook cannot use the verified list',
      fix: 'change the policy that `countersign status` names as blocking',
    }
  const sharing = isMapped
    ? undefined
    : list.policies.find((each) => each.mutateDigest && !deniesBareTags(each))
  const other = sharing ?? stopping.find((each) => mayShareImages(policy, each))
  if (other === undefined) return isMapped ? undefined : NO_TIME
  const name = policyKey(other)
  return {
    why: `policy ${name} pins tags too, and does not deny an image without a digest`,
    fix: `set validationConfigurations.verifyDigest: true in policy ${name}`,
  }
}
