import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { warnOfBlockedMap } from '../inspect/blocked-map.ts'
import { compareObjects, readApplied } from '../inspect/cluster/applied.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import { planSync } from './decide.ts'
import {
  describeKeptMap,
  planMapRemoval,
  refuseUnsupportedMap,
  removeMap,
  warnOfLeftMap,
} from './digest-map.ts'
import { warnOfReapplying } from './gitops.ts'
import { finishList, planListRemoval, refresh, removeList } from './list.ts'
import { describeApplied, runSteps, runWrites, writeWebhooks } from './run.ts'
import { describeKeptStatic } from './static.ts'
import type { Findings, RemovalOptions, SyncOptions, SyncResult, Write } from './types.ts'

/** Brings one cluster's webhooks to what the policies need. It reports failures and never throws. */
export function syncCluster(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: SyncOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (mask, progress) => {
    const run = { ...options, mask, deployment, cluster, client }
    const applied = await readApplied(run, client, mask)
    progress.add(describeApplied(applied))
    progress.warn(...(await warnOfBlockedMap(run)))
    let isSynced = false
    try {
      const plan = await planSync(run, applied, progress)
      const status = (await runWrites(plan.writes, progress)) ? plan.status : 'failed'
      isSynced = status === 'synced' || status === 'unchanged'
      if (status === 'synced') progress.warn(...(await warnOfLeftMap(run, applied)))
      const final = await refuseUnsupportedMap(run, progress, status)
      if (isSynced && final === 'failed') progress.warn('the webhooks are up to date all the same')
      return final
    } finally {
      // Revoked images must leave the verified list even if the sync fails or is paused.
      progress.add(await finishList(run, applied, progress.result.replacements, isSynced))
    }
  })
}

/**
 * Refreshes one cluster's verified list, and needs no right on its webhooks. It reports failures and
 * never throws.
 */
export function refreshCluster(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: SyncOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (mask, progress) => {
    const run = { ...options, mask, deployment, cluster, client }
    progress.warn(...(await warnOfBlockedMap(run)))
    progress.add(await refresh(run, options.mode ?? 'apply'))
    const { status, written } = progress.result.replacements ?? {}
    const unlessFailed = written ? 'synced' : 'unchanged'
    return refuseUnsupportedMap(run, progress, status === 'failed' ? status : unlessFailed)
  })
}

/** Deletes our objects in one cluster. It reports failures and never throws. */
export function removeWebhooks(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: RemovalOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (mask, progress) => {
    const run = { ...options, mask, deployment, cluster, client }
    const applied = await readApplied(run, client, mask)
    progress.add(describeApplied(applied))
    if (isStaticCluster(cluster)) progress.warn(describeKeptStatic(cluster))
    progress.warn(...warnOfReapplying(applied.own))
    const ofList = await planListRemoval(run, applied)
    const ofMap = await planMapRemoval(run, applied)
    const { changes } = compareObjects(applied, [], cluster)
    if ((options.mode ?? 'apply') !== 'apply') {
      if (ofMap.unread) progress.warn(describeKeptMap(ofMap.unread))
      progress.add({ ...ofList, changes: [...changes, ...ofList.changes, ...ofMap.changes] })
      return progress.result.changes.length === 0 ? 'unchanged' : 'drift'
    }
    progress.add({ ...ofList, changes })
    const writes: Write[] = [
      () => writeWebhooks(run, { stored: applied.own, wanted: [] }, []),
      async (soFar) => appendChanges(soFar, await removeList(run, ofList.changes)),
      async (soFar) => appendChanges(soFar, await removeMap(run, ofMap)),
    ]
    if (!(await runWrites(writes, progress))) return 'failed'
    return progress.result.changes.length === 0 ? 'unchanged' : 'synced'
  })
}

function appendChanges(
  soFar: Readonly<SyncResult>,
  { changes = [], ...found }: Findings,
): Findings {
  return { ...found, changes: [...soFar.changes, ...changes] }
}
