import { isForbidden, type KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { objectsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { counted } from '../../../numbers.ts'
import { policyKey } from '../../../policy/types.ts'
import { groupsOf } from '../../grouped.ts'
import { findVerifiedLists } from '../../webhook/verified-list/cluster.ts'
import {
  VERIFIED_ACCOUNT,
  VERIFIED_BINDING,
  VERIFIED_GROUP,
  VERIFIED_ROLE,
} from '../../webhook/verified-list/names.ts'
import type { Obstacle } from '../../webhook/verified-list/obstacles.ts'
import { readMap } from '../digest-map/role.ts'
import { type Commands, fail, note, type Problem, unknown } from '../inspect/problems.ts'
import type { DeployedCluster } from '../inspect/wanted.ts'
import { formatSetupCommand } from '../rbac/verified-list.ts'
import { asksFor, listVerifiedListConditions } from '../verified-list/conditions.ts'
import { type Grant, reviewGrant } from '../verified-list/grant.ts'
import { isUsable, type Lists, listHashes } from '../verified-list/hashes.ts'
import { type RecordedForecast, readForecast } from '../verified-list/recorded-forecast.ts'
import { getAlarmSeconds } from '../verified-list/remaining.ts'
import {
  findFirstEnd,
  formatEnd,
  isListBound,
  readList,
  type StoredList,
} from '../verified-list/role.ts'
import type { ListStatus } from './report.ts'

// This file finds the problems of a cluster's verified list.

const VERIFIED_LIST = 'the verified list'

export const STATIC_WEBHOOKS_IGNORE_LIST = note(
  'replacements-blocked',
  'static webhooks do not use the verified list, so no Pod comes back during an outage',
  'replace them with those of `countersign sync`, or remove clusters[].replacements from the config',
)

interface Reader extends DeployedCluster {
  client: KubeClient
  commands: Commands
  /** Epoch milliseconds. */
  now: number
}

interface ExaminedList {
  list: Omit<ListStatus, 'obstacles'>
  problems: Problem[]
  /** It holds only if the stored webhooks are those of the files. */
  forecast?: RecordedForecast | undefined
}

/**
 * Lists the policies that would stop Pods on the verified list during an outage. It needs only the
 * files.
 */
export async function listObstacles(
  subject: DeployedCluster,
): Promise<{ obstacles: ListStatus['obstacles']; problems: Problem[] }> {
  const { obstacles } = await findVerifiedLists(subject)
  return {
    obstacles: obstacles.map(({ policy, reason }) => ({
      kind: policy.kind,
      policy: policyKey(policy),
      reason,
    })),
    problems: groupsOf(obstacles, ({ message }) => message).map(describeObstacles),
  }
}

function describeObstacles(same: readonly [Obstacle, ...Obstacle[]]): Problem {
  const [{ message, fix }] = same
  const names = same.map(({ policy }) => policyKey(policy)).join(', ')
  const subject = same.length === 1 ? `policy ${names}` : `each of the policies ${names}`
  return note(
    'replacements-blocked',
    `${subject} blocks the Pods that it matches during an outage, even those on the verified list, because it ${message}`,
    fix,
  )
}

/**
 * Reads the verified list and finds its problems. `stored` has our objects in the cluster, and is
 * empty for static webhooks.
 */
export async function examineVerifiedList(
  reader: Reader,
  config: NonNullable<ClusterConfig['replacements']>,
  stored: readonly JsonObject[],
): Promise<ExaminedList> {
  const { client, cluster, commands, tool, now } = reader
  const [found, isBound, files] = await Promise.all([
    readList(client, { ...config, now }).catch(ifForbidden),
    isListBound(client),
    findVerifiedLists(reader),
  ])
  const setUp = `run \`${formatSetupCommand(cluster.name)}\``
  if (found === 'forbidden') {
    const problem = describeUnread(`ClusterRole ${VERIFIED_ROLE}`, cluster)
    return { list: { state: 'unknown' }, problems: [problem] }
  }
  if (found === undefined) {
    const message = `ClusterRole ${VERIFIED_ROLE} is missing, so no Pod comes back during an outage`
    const fill = tool ? `${commands.sync} --refresh-only` : commands.sync
    const problem = fail('replacements-missing', message, `${setUp}, and then \`${fill}\``)
    return { list: { state: 'missing' }, problems: [problem] }
  }
  const hashes = listHashes(files)
  const { list, problems } = examineEntries(found, files, config, reader)
  if (isBound === undefined) {
    const problem = describeUnread(`ClusterRoleBinding ${VERIFIED_BINDING}`, cluster)
    return { list: { ...list, state: 'unknown' }, problems: [problem, ...problems] }
  }
  if (!isBound) {
    const problem = fail(
      'replacements-missing',
      `ClusterRoleBinding ${VERIFIED_BINDING} is missing or changed, so no Pod comes back during an outage`,
      `if it was deleted to revoke an image or a key, first run \`${commands.sync} --refresh-only\`; then ${setUp}`,
    )
    return { list: { ...list, state: 'unbound' }, problems: [problem, ...problems] }
  }
  // An unused list is not reported here. Its cause is drift, static webhooks, a later webhook or a
  // policy, and each of those is reported separately.
  const older = found.entries.map(({ hash }) => hash).filter((hash) => isUsable(hash, files))
  const isAsked = [...new Set([...hashes, ...older])].some((hash) => asksFor(stored, hash))
  const grant = await reviewGrant(client, found.entries, listVerifiedListConditions(stored))
  const ofGrant = grant && describeGrant(grant, cluster)
  // What keeps the map from being read is reported with the map's other problems.
  const map =
    config.tags && found.forecast ? await readMap(client).catch(() => undefined) : undefined
  const isUsed = isAsked && ofGrant?.level !== 'fail'
  return {
    list: isUsed ? list : { ...list, state: 'unused' },
    problems: [...(ofGrant ? [ofGrant] : []), ...problems],
    // If every policy needs the functions, no webhook has a list to ask for.
    forecast:
      isUsed || hashes.length === 0 ? readForecast(reader, files, found, map?.tags) : undefined,
  }
}

/** Says why workloads would not come back, unless `problems` has an empty list as the cause of all. */
export function listForecastProblems(
  { workloads, comeBack, unpinned, time }: RecordedForecast,
  { cluster, commands }: Pick<Reader, 'cluster' | 'commands'>,
  problems: readonly Problem[],
): Problem[] {
  const fix = `run \`countersign audit --cluster ${cluster.name}\`, change what it names for each workload, and run \`${commands.sync} --refresh-only\``
  if (unpinned !== undefined) {
    const message = `${counted(unpinned, 'workload')} would not come back during an outage, because a tag in the template is not pinned yet, as of the refresh at ${time}`
    return [fail('replacements-unpinned', message, fix)]
  }
  const isSaid = problems.some(({ type }) => type === 'replacements-empty')
  if (workloads === 0 || comeBack > 0 || isSaid) return []
  return [
    note(
      'replacements-none',
      `0 of ${counted(workloads, 'workload')} would come back during an outage, as of the refresh at ${time}`,
      fix,
    ),
  ]
}

/**
 * Turns the result of the SubjectAccessReview into a problem. If the review could not be made, that
 * is only a note, because no role of `countersign rbac` may create one.
 */
function describeGrant(grant: Grant, { name }: ClusterConfig): Problem | undefined {
  if (grant.status === 'granted') return undefined
  if (grant.status === 'unknown') {
    const message = `status did not check that the API server honours ${VERIFIED_LIST}, because`
    return grant.isForbidden
      ? note(
          'replacements-unread',
          `${message} this login may not create a SubjectAccessReview`,
          `run \`countersign status --cluster ${name}\` as an administrator after each upgrade of Kubernetes, or allow this login to create subjectaccessreviews`,
        )
      : note('replacements-unread', `${message} the SubjectAccessReview failed: ${grant.message}`)
  }
  const reason = grant.reason === '' ? 'It gives no reason' : `Its reason is: ${grant.reason}`
  const effect = `so listed Pods do not come back during an outage. ${reason}`
  return grant.status === 'refused'
    ? fail(
        'replacements-not-granted',
        `the API server denies the authorization check by which the webhooks look up ${VERIFIED_LIST}, ${effect}`,
        `in the API server's authorization config, put RBAC before any authorizer that denies the API group ${VERIFIED_GROUP}`,
      )
    : fail(
        'replacements-not-granted',
        `the webhooks ignore ${VERIFIED_LIST}, because the API server allows their authorization check without naming ClusterRoleBinding ${VERIFIED_BINDING}, ${effect}`,
        `take the service account ${VERIFIED_ACCOUNT.namespace}/${VERIFIED_ACCOUNT.name} and its groups out of the binding or authorizer that allowed the check; if the reason names ${VERIFIED_BINDING}, upgrade Countersign`,
      )
}

function examineEntries(
  { role, entries: all, edited, neededUntil }: StoredList,
  files: Lists,
  config: NonNullable<ClusterConfig['replacements']>,
  { commands, tool, now }: Reader,
): ExaminedList {
  const entries = all.filter(({ hash }) => isUsable(hash, files))
  const outdated = all.length - entries.length
  const end = findFirstEnd(entries, neededUntil)
  const until = end === undefined ? undefined : formatEnd(end)
  const hasExpired = all.length === 0 && edited === undefined && objectsAt(role, 'rules').length > 0
  const refresh = `run \`${commands.sync} --refresh-only\``
  const regularly = `${refresh}, and have the controller or a scheduled job do that regularly`
  const problems = [
    edited !== undefined &&
      fail(
        'replacements-edited',
        `ClusterRole ${VERIFIED_ROLE} has ${edited}, so Pods that nobody has verified may be admitted`,
        `${refresh}, and find out who edited the ClusterRole`,
      ),
    hasExpired &&
      fail(
        'replacements-end',
        `${VERIFIED_LIST} has expired, so no Pod comes back during an outage`,
        regularly,
      ),
    end !== undefined &&
      end - now <= getAlarmSeconds(config) * 1000 &&
      note('replacements-end', `${VERIFIED_LIST} starts to expire at ${until}`, regularly),
    outdated > 0 &&
      note(
        'replacements-outdated',
        `${VERIFIED_LIST} has ${counted(outdated, 'entry', 'entries')} that ${outdated === 1 ? 'was' : 'were'} verified with policies or settings that differ from those in your files`,
        tool
          ? `deploy these files, ${commands.update}, and then ${refresh}`
          : `deploy these files, and run \`${commands.sync}\``,
      ),
    all.length === 0 &&
      edited === undefined &&
      !hasExpired &&
      files.lists.length + files.passing.length > 0 &&
      note(
        'replacements-empty',
        `${VERIFIED_LIST} is empty, so no Pod comes back during an outage`,
        `${refresh}; \`countersign audit\` says why a workload is not listed`,
      ),
  ].filter((problem) => problem !== false)
  const state = until !== undefined ? 'in-force' : hasExpired ? 'expired' : 'empty'
  return { list: { state, entries: entries.length, outdated, ...(until && { until }) }, problems }
}

export function describeUnread(
  what: string,
  { name }: ClusterConfig,
  tasks = 'sync or replacements',
): Problem {
  return unknown(
    'replacements-unread',
    `this login may not read ${what}, so status could not tell whether Pods come back during an outage`,
    `apply this login's roles again, from \`countersign rbac --cluster ${name}\` with the same options as before. Its tasks must include ${tasks}`,
  )
}

export function ifForbidden(thrown: unknown): 'forbidden' {
  if (isForbidden(thrown)) return 'forbidden'
  throw thrown
}
