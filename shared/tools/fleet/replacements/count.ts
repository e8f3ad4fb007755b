import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { toAdmissionError } from '../../../errors.ts'
import { withoutDigest } from '../../../image/pin.ts'
import { objectAt } from '../../../json/fields.ts'
import { type CompiledPolicy, compareTexts, policyKey } from '../../../policy/types.ts'
import { creatorsOf } from '../../../policy/workload-pod.ts'
import type { HashPort } from '../../../ports.ts'
import { groupsOf } from '../../grouped.ts'
import { selectPolicies, toWebhookOptions } from '../../webhook/cluster-options.ts'
import { findReplacementLists } from '../../webhook/replacements/cluster.ts'
import { toListedName } from '../../webhook/replacements/filter/apply.ts'
import type { ImageList, VerifiedList } from '../../webhook/replacements/lists.ts'
import type { Obstacle } from '../../webhook/replacements/obstacles.ts'
import { parseMinor } from '../../webhook/version.ts'
import { type Listing, type ListingPorts, toRunPorts } from '../audit/listing.ts'
import type { ReplacementCount } from '../audit/report.ts'
import { CRON_JOB_CONTROLLER } from '../audit/templates/mutations.ts'
import { type CallFinder, createCallFinder } from './calls.ts'
import { mapImages } from './pod-images.ts'
import { type Block, fromObstacle, toBlock } from './reasons.ts'
import { getEntryKey, isListBound, type ListClock, readList } from './role.ts'
import { createNameVerifier, type NameVerifier } from './verify-entry.ts'
import { type ExpectedPod, listReplacedWorkloads, type ReplacedWorkload } from './workloads.ts'

/**
 * The keys of the valid entries, `missing` if the role or its binding is missing, or why the
 * verified list could not be read.
 */
type Stored = ReadonlySet<string> | 'missing' | { unread: string }

interface Run {
  cluster: ClusterConfig
  listing: Listing
  lists: readonly (ImageList & { verify: NameVerifier })[]
  obstacles: readonly Obstacle[]
  findCalls: CallFinder
  stored: Stored
  /** Epoch milliseconds. */
  now: number
}

/**
 * Counts the workloads whose next Pods an API server would admit without calling the functions.
 * Undefined without `replacements`.
 */
export async function countReplacements(
  files: { deployment: Deployment; cluster: ClusterConfig; hash: HashPort },
  listing: Listing,
  ports: ListingPorts,
): Promise<ReplacementCount | undefined> {
  const { deployment, cluster, hash } = files
  if (cluster.replacements === undefined) return undefined
  const { lists, obstacles } = await findReplacementLists(files)
  const minor = parseMinor(cluster.kubernetes)
  const options = toWebhookOptions(deployment, cluster, hash, {
    target: { kind: 'url', base: '' },
    ...(minor !== undefined && { minor }),
  })
  const run: Run = {
    cluster,
    listing,
    obstacles,
    now: ports.now(),
    lists: await Promise.all(
      lists.map(async (list) => ({
        ...list,
        verify: await createNameVerifier(list, toRunPorts(listing, ports)),
      })),
    ),
    findCalls: await createCallFinder(selectPolicies(deployment, cluster, hash), options, {
      namespaces: listing.contents.namespaces,
      isAuditOnly: cluster.mode === 'audit',
    }),
    stored: await readStored(listing.client, { ...cluster.replacements, now: ports.now() }),
  }
  const workloads = await listReplacedWorkloads(listing, ports)
  const found = await Promise.all(
    workloads.map(async (workload) => {
      const { namespace, owner } = workload
      const blocks = groupsOf(await findBlocks(workload, run), getGroupKey)
      return blocks.map(([{ detail, ...block }]) => ({
        block,
        workload: { namespace, kind: owner.kind, name: owner.name, ...(detail && { detail }) },
      }))
    }),
  )
  const { stored } = run
  return {
    workloads: workloads.length,
    comeBack: found.filter((blocks) => blocks.length === 0).length,
    ...(typeof stored === 'object' && 'unread' in stored && { listUnread: stored.unread }),
    blocked: groupsOf(found.flat(), ({ block }) => getGroupKey(block))
      .map((same) => ({ ...same[0].block, workloads: same.map(({ workload }) => workload) }))
      .sort(
        (a, b) => b.workloads.length - a.workloads.length || compareTexts(a.message, b.message),
      ),
  }
}

function getGroupKey({ reason, message }: Pick<Block, 'reason' | 'message'>): string {
  return `${reason} ${message}`
}

async function readStored(client: KubeClient | undefined, clock: ListClock): Promise<Stored> {
  if (client === undefined) return { unread: 'a dump does not have it' }
  try {
    const list = await readList(client, clock)
    const isBound = list !== undefined && (await isListBound(client))
    if (isBound === undefined) return { unread: 'this login may not get its binding' }
    return list && isBound ? new Set(list.entries.map(getEntryKey)) : 'missing'
  } catch (thrown) {
    return { unread: toAdmissionError(thrown, 'reading the verified list').message }
  }
}

async function findBlocks(workload: ReplacedWorkload, run: Run): Promise<Block[]> {
  const { namespace, next, jobs } = workload
  const { cluster, obstacles, findCalls, listing } = run
  const findObstacle = (policy: CompiledPolicy) => obstacles.find((each) => each.policy === policy)
  // These obstacles stop a Pod outside the webhooks that are called for its creation.
  const blocks = obstacles
    .filter(({ reason }) => reason === 'binding' || reason === 'image-review')
    .filter(({ selectors }) =>
      listing.contents.namespaces.maySelect(selectors.namespaceSelector, namespace),
    )
    .map(fromObstacle)
  for (const pod of next) {
    const { called, refusals } = findCalls(pod.object, creatorsOf(pod.sender)[0])
    const lists = run.lists.filter(({ policies }) => policies.some((each) => called.includes(each)))
    const unlisted = called.filter((each) => !lists.some(({ policies }) => policies.includes(each)))
    const known = unlisted.flatMap((policy) => findObstacle(policy) ?? [])
    // If one policy keeps a shared webhook from using the verified list, only that policy is named.
    blocks.push(
      ...(known.length > 0
        ? known.map(fromObstacle)
        : unlisted.map((each) =>
            toBlock('shared-webhook', cluster.name, { policy: policyKey(each) }),
          )),
    )
    for (const [policy, detail] of refusals) {
      if (unlisted.includes(policy)) continue
      blocks.push(toBlock('match-condition', cluster.name, { policy: policyKey(policy), detail }))
    }
    for (const list of lists) blocks.push(...(await checkEntry({ ...workload, pod, list }, run)))
  }
  for (const policy of jobs.flatMap((job) => findCalls(job, CRON_JOB_CONTROLLER).called)) {
    const obstacle = findObstacle(policy)
    blocks.push(
      obstacle
        ? fromObstacle(obstacle)
        : toBlock('job', cluster.name, { policy: policyKey(policy) }),
    )
  }
  return blocks
}

interface Lookup extends Pick<ReplacedWorkload, 'namespace' | 'pinsOnlyPods'> {
  pod: ExpectedPod
  list: Run['lists'][number]
}

/**
 * Returns no reason if the verified list has the Pod. If the list cannot be read, returns none if a
 * refresh would add the Pod.
 */
async function checkEntry(
  { namespace, pod, list, pinsOnlyPods }: Lookup,
  { cluster, stored, listing, lists, now }: Run,
) {
  const block = (
    reason: Parameters<typeof toBlock>[0],
    about?: Pick<Block, 'policy' | 'detail'>,
  ) => [toBlock(reason, cluster.name, about)]
  const getName = (object: ExpectedPod['object']) =>
    toListedName(list, namespace, objectAt(object, 'spec'), now)
  const name = getName(pod.object)
  if (name === undefined) return block('too-large')
  const verdict = await list.verify(name, [pod.object])
  if (verdict.status === 'rejected' && !verdict.lacksLogin) {
    const { policy, tag, message } = verdict
    if (tag === undefined) return block('rejected', { policy, detail: message })
    if (pod.foreign.includes(tag)) return block('foreign-tag', { policy, detail: tag })
    return block(pinsOnlyPods ? 'pin-pods' : 'tag', { policy, detail: tag })
  }
  if (pod.maybeTags.length > 0 && list.policies.some(({ mutateDigest }) => mutateDigest)) {
    const dropDigest = (image: string) =>
      pod.maybeTags.includes(image) ? withoutDigest(image) : image
    const asSent = await list.verify(getName(mapImages(pod.object, dropDigest)) ?? '')
    if (asSent.status === 'rejected' && asSent.tag !== undefined)
      return block('foreign-tag', { policy: asSent.policy, detail: asSent.tag })
  }
  const isListed = stored instanceof Set && stored.has(getEntryKey({ hash: list.hash, name }))
  if (!isListed && verdict.status !== 'pass')
    return block('unavailable', { detail: verdict.message })
  if (stored === 'missing') return block('no-list')
  if (!isUsedByWebhooks(list, listing.listConditions, lists)) return block('not-asked')
  return stored instanceof Set && !isListed ? block('not-listed') : []
}

/**
 * False if the cluster's validating webhooks do not use the verified list for these policies. The
 * hash is not compared directly, because a pinning webhook may have a hash of its own.
 */
function isUsedByWebhooks(
  { policies }: VerifiedList,
  conditions: readonly string[] | undefined,
  lists: readonly VerifiedList[],
): boolean {
  if (conditions === undefined) return true
  const asked = lists.filter(({ hash }) => conditions.some((each) => each.includes(`'${hash}'`)))
  return policies.every((policy) => asked.some((list) => list.policies.includes(policy)))
}
