import { loadDeployment } from '#cli/common/deployment.ts'
import { readContext } from '#cli/common/kubeconfig/context.ts'
import { packageVersion } from '#cli/common/package.ts'
import { BUILD } from '#functions/adapters/build.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type Changes, findChanges, findCluster } from '#shared/deployment/changes.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { type Description, describeDeployment } from '#shared/deployment/description.ts'
import { findRevoked, listTrusted } from '#shared/deployment/trusted.ts'
import { counted } from '#shared/numbers.ts'
import { warnOfBlockedMap } from '#shared/tools/fleet/inspect/blocked-map.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import type { Job } from '../job.ts'
import type { Rollout } from '../rollout.ts'
import { checkBlocks, listChangesBesideBlocks, listNewlyBlocked } from './blocks.ts'
import { compareCallers } from './callers.ts'
import { type ReadCluster, readClusters } from './clusters.ts'
import type { Fault } from './faults.ts'
import { describePinningCheck, findServingPinning } from './pinning.ts'
import { askServing, getAdmission, type Serving } from './serving.ts'
import { checkAppliedWebhooks } from './stale-webhooks.ts'
import { hasStaticWebhooks } from './static-callers.ts'
import { createWhatIf, type WhatIf } from './what-if.ts'
import { Workloads } from './workloads.ts'

/** What is known before anything is changed. */
export interface Baseline {
  /** The new files, and how a version that is built from them would describe itself. */
  deployment: Deployment
  files: Description
  clusters: readonly ReadCluster[]
  /** Absent before the first deployment. */
  serving: Serving | undefined
  whatIf: WhatIf
  workloads: Workloads
}

/** Reads the clusters, and asks the serving version. Throws if this machine cannot ask it. */
export async function readBaseline(job: Job, rollout: Rollout): Promise<Baseline> {
  // The build has printed the warnings about the files.
  const { deployment } = await loadDeployment(job.configFile, () => undefined)
  const version = await rollout.findServing()
  const read = await readClusters(job, deployment)
  const asked = version && (await askServing(job, rollout, version, read))
  const { serving, clusters = read } = asked ?? {}
  const files = describeDeployment(
    deployment,
    { version: packageVersion(), build: BUILD },
    nodeHash,
  )
  const whatIf = createWhatIf(job, deployment, (each) => findServingPinning(each, serving, files))
  const workloads = new Workloads(job, deployment, serving, whatIf)
  return {
    deployment,
    files,
    clusters: await Promise.all(clusters.map((each) => distrustWrongContext(job, each, serving))),
    serving,
    whatIf,
    workloads,
  }
}

/**
 * Marks a cluster as unread if it has none of our webhooks, and its kubeconfig context has changed
 * or points to another server than the config names. It may be the wrong cluster, unless static
 * webhooks call the functions under its name.
 */
async function distrustWrongContext(
  job: Job,
  read: ReadCluster,
  serving: Serving | undefined,
): Promise<ReadCluster> {
  const { subject, sample, applied, client } = read
  const { name, context = name, server } = subject.cluster
  if (applied?.flatMap(getWebhooks).length !== 0 || getAdmission(serving, read) === 'none')
    return read
  const toUnread = async (what: string) => {
    const isConfirmed =
      isStaticCluster(subject.cluster) &&
      client !== undefined &&
      (await hasStaticWebhooks(subject, client).catch(() => false))
    if (isConfirmed) return read
    const reason = `${what}, which may be the wrong cluster, because it has no Countersign webhooks`
    return { subject, sample, unreadWebhooks: reason, unreadPods: reason }
  }
  const old = findCluster(serving?.description, name)
  if (old !== undefined && (old.context ?? name) !== context)
    return toUnread(`its context has changed to ${context}`)
  const found =
    server && (await readContext({ name: context, kubeconfig: undefined, io: job.io })).server
  if (!found || found.hostname === new URL(server).hostname) return read
  return toUnread(
    `context ${context} does not point to the \`server\` in the config but to ${found.hostname}`,
  )
}

/**
 * Finds the faults that can be detected before the new version is uploaded, so that they can stop
 * the deployment before it changes anything on the platform.
 */
export async function checkFiles(job: Job, baseline: Baseline): Promise<Fault[]> {
  const { deployment, files, clusters, serving, whatIf, workloads } = baseline
  const answered = clusters.filter((read) => getAdmission(serving, read) !== 'none')
  const callers = serving ? await compareCallers(job, deployment, clusters, serving) : []
  const stale = answered.flatMap((read) => checkAppliedWebhooks(read, serving?.description, files))
  const changes = listChanges(baseline)
  const { faults, open } = await workloads.compare(changes)
  const checkPinning = async (read: ReadCluster) => {
    const { couldDenyMore = false, besideBlocks } = changes.get(read) ?? {}
    const about = {
      cluster: read.subject.cluster.name,
      couldDenyMore: couldDenyMore && besideBlocks?.length !== 0,
    }
    return describePinningCheck(await whatIf.checkPinning(read), about, job)
  }
  const unblocked = checkBlocks(deployment, serving?.description, files)
  const all = [
    ...callers,
    ...unblocked,
    ...stale,
    ...faults,
    ...(await Promise.all(answered.map(checkPinning))).flat(),
    ...(await noteBlockedMaps(deployment)),
  ]
  if (open === 0 || all.every(({ kind }) => kind === 'note' || kind === 'earlier')) return all
  const message = `${counted(open, 'more workload')} can only be checked once the new version is uploaded. With --force, the deployment continues even if the new version denies more workloads`
  return job.isForced || job.config.deployCheck === 'warn'
    ? all
    : [...all, { kind: 'note', message }]
}

async function noteBlockedMaps(deployment: Deployment): Promise<Fault[]> {
  const notes = deployment.config.clusters.map(async (cluster) => {
    const messages = await warnOfBlockedMap({ deployment, cluster, hash: nodeHash })
    return messages.map((message): Fault => ({ kind: 'note', cluster: cluster.name, message }))
  })
  return (await Promise.all(notes)).flat()
}

/**
 * The clusters in which the deployment changes admission. `after` may be the new version's description,
 * which also has what the files do not show: its code, its pinned keys and its variables.
 */
export function listChanges(
  { files, clusters, serving }: Baseline,
  after = files,
): Map<ReadCluster, Changes> {
  const entries = clusters.flatMap((read): [ReadCluster, Changes][] => {
    const admission = getAdmission(serving, read)
    if (admission === 'none') return []
    // If the cluster's calls fail and its webhooks fail open, it enforces no policy today. So every
    // policy of the new version counts as new.
    const before = admission === 'answered' ? serving?.description : undefined
    const { name } = read.subject.cluster
    const changes = findChanges(before, after, name, Date.now())
    if (changes === undefined) return []
    return [[read, { ...changes, besideBlocks: listChangesBesideBlocks(before, after, name) }]]
  })
  return new Map(entries)
}

/**
 * Lists the keys, tokens, exceptions and blocked images that the serving version accepts and the new
 * files do not. Undefined if the serving version does not report them.
 */
export function listRevoked({ deployment, files, serving }: Baseline): string[] | undefined {
  if (serving?.trusted === undefined) return undefined
  return [
    ...findRevoked(serving.trusted, listTrusted(deployment, nodeHash)),
    ...listNewlyBlocked(serving.description, files),
  ]
}
