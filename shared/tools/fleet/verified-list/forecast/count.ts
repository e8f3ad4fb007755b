import pLimit from 'p-limit'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import type { Deployment } from '../../../../deployment/deployment.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { type CompiledPolicy, compareTexts, policyKey } from '../../../../policy/types.ts'
import { creatorsOf } from '../../../../policy/workload-pod.ts'
import type { HashPort } from '../../../../ports.ts'
import { groupsOf } from '../../../grouped.ts'
import { selectPolicies, toWebhookOptions } from '../../../webhook/cluster-options.ts'
import { DIGEST_MAP_MINOR } from '../../../webhook/digest-map/format.ts'
import { findVerifiedLists } from '../../../webhook/verified-list/cluster.ts'
import type { ImageList } from '../../../webhook/verified-list/lists.ts'
import type { Obstacle } from '../../../webhook/verified-list/obstacles.ts'
import { parseMinor } from '../../../webhook/version.ts'
import { CONCURRENT_PODS } from '../../audit/evaluate-pod.ts'
import { type Listing, type ListingPorts, toRunPorts } from '../../audit/listing.ts'
import type { OutageForecast, WorkloadGroup } from '../../audit/outage-report.ts'
import { listWorkloadsOnce } from '../../audit/replaced.ts'
import { CRON_JOB_CONTROLLER } from '../../audit/templates/next-pod.ts'
import type { ExpectedPod } from '../expected-pod.ts'
import { getValidity } from '../role.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import { type CallFinder, createCallFinder } from './calls.ts'
import { createOutageFinder } from './digest-map.ts'
import { forecastWithBareTags, listExemptTags, withBareTags } from './exempt-tags.ts'
import { createImageForecast, type ImageForecast } from './images.ts'
import { createListLookup } from './lookup.ts'
import { forecastWithMark, mergeBlocks, type OutagePods } from './map-blocks.ts'
import { createNativeForecast } from './native.ts'
import { createPassingForecast, type PassingForecast } from './passing.ts'
import { type Block, fromObstacle, type Reason, toBlock, toRisk } from './reasons.ts'
import type { Forecast, Refreshed } from './shared.ts'

/**
 * A webhook that the API server can skip by using the verified list, and the webhook's policies.
 */
interface SkippableWebhook<Forecaster> {
  policies: readonly CompiledPolicy[]
  forecast: Forecaster
}

interface Run {
  cluster: ClusterConfig
  listing: Listing
  lists: readonly ImageList[]
  /** Epoch milliseconds. */
  now: number
  images: readonly SkippableWebhook<ImageForecast>[]
  passing: readonly SkippableWebhook<PassingForecast>[]
  obstacles: readonly Obstacle[]
  findCalls: CallFinder
}

/**
 * Counts the workloads whose next Pods an API server would admit without calling the functions.
 * Undefined without `replacements`, and if a refresh cannot afford the count.
 */
export async function forecastOutage(
  files: { deployment: Deployment; cluster: ClusterConfig; hash: HashPort },
  listing: Listing,
  ports: ListingPorts,
  refreshed?: Refreshed,
): Promise<OutageForecast | undefined> {
  const { deployment, cluster, hash } = files
  if (cluster.replacements === undefined) return undefined
  const policies = selectPolicies(deployment, cluster, hash)
  const workloads = await listWorkloadsOnce(listing, ports)
  const checks = workloads.length * policies.filter(({ autogen }) => autogen === undefined).length
  if (checks > (refreshed?.maxChecks ?? checks)) return undefined
  const { lists, passing, obstacles } = await findVerifiedLists(files)
  const minor = parseMinor(cluster.kubernetes)
  const options = toWebhookOptions(deployment, cluster, hash, {
    target: { kind: 'url', base: '' },
    ...(minor !== undefined && { minor }),
  })
  const clock = { ...cluster.replacements, now: ports.now() }
  const lookup = await createListLookup(listing, clock, refreshed?.entries)
  const isNewEnough = listing.native.servesMutating || (minor ?? 0) >= DIGEST_MAP_MINOR
  const mayAddMap = isNewEnough && !cluster.replacements.tags
  const { now } = clock
  const shared = { cluster, lookup, refreshed, mayAddMap, now, until: getValidity(clock).until }
  const run: Run = {
    cluster,
    listing,
    lists,
    now,
    obstacles,
    images: await Promise.all(
      lists.map(async (list) => ({
        policies: list.policies,
        forecast: await createImageForecast(list, shared, toRunPorts(listing, ports)),
      })),
    ),
    passing: await Promise.all(
      groupsOf(passing, ({ hash }) => hash).map(async (same) => ({
        policies: same.flatMap(({ policies }) => policies),
        forecast: await createPassingForecast(same, shared),
      })),
    ),
    findCalls: await createCallFinder(policies, options, {
      namespaces: listing.contents.namespaces,
      isAuditOnly: cluster.mode === 'audit',
    }),
  }
  const { findOutagePods, mapUnread } = await createOutageFinder(
    workloads.flatMap(({ next }) => next),
    { ...run, options, refreshed },
    ports,
  )
  const addNativeBlocks = createNativeForecast(listing)
  const found = await pLimit(CONCURRENT_PODS).map(workloads, async (workload) => {
    await ports.onProgress?.('evaluated', 0)
    const next = workload.next.map(findOutagePods)
    const all = await forecastWorkload(workload, next, run)
    const pods = next.flatMap((each) => each.pods)
    const blocks = addNativeBlocks(
      { ...workload, next: pods.map((pod) => withBareTags(pod, findExemptTags(pod, run))) },
      all.flatMap((each) => each.blocks),
    )
    return { workload, blocks, risks: all.flatMap(({ risks = [] }) => risks) }
  })
  const back = found.filter(({ blocks }) => blocks.length === 0)
  const atRisk = groupByReason(back.map(({ workload, risks }) => [workload, risks]))
  return {
    workloads: found.length,
    comeBack: back.length,
    ...(lookup.unread !== undefined && { listUnread: lookup.unread }),
    ...(mapUnread !== undefined && { mapUnread }),
    ...(listing.native.unread.length > 0 && { ignoresNativePolicies: true }),
    blocked: groupByReason(found.map(({ workload, blocks }) => [workload, blocks])),
    ...(atRisk.length > 0 && { atRisk }),
  }
}

/** Groups the workloads by reason and advice, the largest group first. */
function groupByReason<Name extends string>(
  found: readonly (readonly [ReplacedWorkload, readonly Reason<Name>[]])[],
): WorkloadGroup<Name>[] {
  const getKey = ({ reason, message, fix }: Reason<Name>) => `${reason} ${message} ${fix}`
  const rows = found.flatMap(([{ namespace, owner }, reasons]) =>
    groupsOf(reasons, getKey).map((same) => {
      const [{ detail: _, ...group }] = same
      const detail = [...new Set(same.flatMap((each) => each.detail || []))].join(', ')
      const { kind, name } = owner
      return { group, workload: { namespace, kind, name, ...(detail && { detail }) } }
    }),
  )
  return groupsOf(rows, ({ group }) => getKey(group))
    .map((same) => ({ ...same[0].group, workloads: same.map(({ workload }) => workload) }))
    .sort((a, b) => b.workloads.length - a.workloads.length || compareTexts(a.message, b.message))
}

async function forecastWorkload(
  workload: ReplacedWorkload,
  next: readonly OutagePods[],
  run: Run,
): Promise<Forecast[]> {
  const { namespaces } = run.listing.contents
  // These obstacles stop a Pod when it is bound to a node or its images are reviewed, so they apply
  // whichever webhooks are called for its creation.
  const blocks = run.obstacles
    .filter(({ reason }) => reason === 'binding' || reason === 'image-review')
    .filter(({ selectors }) =>
      namespaces.maySelect(selectors.namespaceSelector, workload.namespace),
    )
    .map(fromObstacle)
  blocks.push(...workload.next.flatMap((pod) => forecastDeletion(pod, run)))
  const ofPods = await Promise.all(next.map((pods) => forecastOutages(workload, pods, run)))
  return [{ blocks }, ...ofPods, ...workload.jobs.flatMap((job) => forecastJob(job, run))]
}

async function forecastOutages(
  workload: ReplacedWorkload,
  outages: OutagePods,
  run: Run,
): Promise<Forecast> {
  const { pods, sent } = outages
  const found = await Promise.all(pods.map((pod) => forecastPod(workload, pod, run)))
  const ofSent = sent ? await forecastBeforeMap(workload, sent, run) : []
  const ofPods = [...found, ofSent].map((all) => all.flatMap(({ blocks }) => blocks))
  return {
    blocks: mergeBlocks(outages, ofPods, run.cluster.name),
    risks: found.flat().flatMap(({ risks = [] }) => risks),
  }
}

/** A mutating webhook without a twin gets the Pod before the digest map has supplied anything. */
function forecastBeforeMap(workload: ReplacedWorkload, sent: ExpectedPod, run: Run) {
  const { closedInMutate } = run.findCalls(sent.object, creatorsOf(sent.sender)[0])
  const twinless = closedInMutate.filter((policy) =>
    run.lists.every(({ digestMap }) => !digestMap?.policies.includes(policy)),
  )
  return Promise.all(
    selectCalled(run.images, twinless).map((each) => each.forecast(workload, sent)),
  )
}

/** These controllers create a Pod only once the old one is gone. */
const DELETING_FIRST = ['StatefulSet', 'DaemonSet']

/** These controllers create a Pod while the old one is still there. */
const NOT_WAITING = ['ReplicaSet', 'ReplicationController', 'Job']

function forecastDeletion({ object, sender }: ExpectedPod, run: Run): Block[] {
  const obstacles = run.obstacles.filter(({ reason }) => reason === 'deletion')
  // An operator that reuses the Pod's name must also wait until the old Pod is deleted.
  const hasFixedName =
    !NOT_WAITING.includes(sender) && stringAt(object, 'metadata', 'generateName') === ''
  if (obstacles.length === 0 || !(DELETING_FIRST.includes(sender) || hasFixedName)) return []
  const { called } = run.findCalls(object, creatorsOf(sender)[0], 'DELETE')
  return obstacles.filter(({ policy }) => called.includes(policy)).map(fromObstacle)
}

async function forecastPod(
  workload: ReplacedWorkload,
  pod: ExpectedPod,
  run: Run,
): Promise<Forecast[]> {
  const { cluster } = run
  const [user] = creatorsOf(pod.sender)
  const { called, refusals, skippedMutations } = run.findCalls(pod.object, user)
  const [images, passing] = [selectCalled(run.images, called), selectCalled(run.passing, called)]
  const unlisted = withoutListed(called, [...images, ...passing])
  const known = unlisted.flatMap((policy) => findObstacle(policy, run) ?? [])
  // If one policy keeps a shared webhook from using the verified list, only that policy is named.
  const blocks =
    known.length > 0
      ? known
      : unlisted.map((each) => toBlock('shared-webhook', cluster.name, { policy: policyKey(each) }))
  const refused = [...refusals]
    .filter(([policy]) => !unlisted.includes(policy))
    .map(([policy, detail]) =>
      toBlock('match-condition', cluster.name, { policy: policyKey(policy), detail }),
    )
  // The verified list's condition fails with the same error as the policy's match condition, so a
  // forecast for the list would only repeat that error.
  if (refused.length > 0) return [{ blocks: [...blocks, ...refused] }]
  // Without a template, only the stored Pod is known. It may already have been mutated, and the Pod
  // that the operator sends during an outage will not be.
  const mayLackMutation =
    pod.origin === undefined && passing.length > 0 && skippedMutations.length > 0
  const mutations = skippedMutations.map(policyKey).join(', ')
  const tags = findExemptTags(pod, run)
  return [
    { blocks, risks: mayLackMutation ? [toRisk('stored-mutation', cluster.name, mutations)] : [] },
    ...(await Promise.all(images.map(({ forecast }) => forecast(workload, pod)))),
    ...passing.map(({ forecast }) =>
      forecastWithBareTags(pod, tags, cluster.name, (each) =>
        forecastWithMark(each, cluster.name, (one) => forecast(one, user)),
      ),
    ),
  ]
}

function findExemptTags(pod: ExpectedPod, { lists, now }: Run): string[] {
  return lists.flatMap((list) => listExemptTags(list, pod, now))
}

function forecastJob(job: JsonObject, run: Run): Forecast[] {
  const { called } = run.findCalls(job, CRON_JOB_CONTROLLER)
  const passing = selectCalled(run.passing, called)
  const blocks = withoutListed(called, passing).map(
    (policy) =>
      findObstacle(policy, run) ?? toBlock('job', run.cluster.name, { policy: policyKey(policy) }),
  )
  return [
    { blocks },
    ...passing.map(({ forecast }) => forecast({ object: job }, CRON_JOB_CONTROLLER)),
  ]
}

function selectCalled<Forecaster>(
  all: readonly SkippableWebhook<Forecaster>[],
  called: readonly CompiledPolicy[],
): SkippableWebhook<Forecaster>[] {
  return all.filter(({ policies }) => policies.some((each) => called.includes(each)))
}

function withoutListed(
  called: readonly CompiledPolicy[],
  lists: readonly SkippableWebhook<unknown>[],
) {
  return called.filter((each) => !lists.some(({ policies }) => policies.includes(each)))
}

function findObstacle(policy: CompiledPolicy, { obstacles }: Run): Block | undefined {
  const obstacle = obstacles.find((each) => each.policy === policy && each.reason !== 'deletion')
  return obstacle && fromObstacle(obstacle)
}
