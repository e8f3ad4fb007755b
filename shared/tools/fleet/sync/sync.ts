import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { AdmissionError } from '../../../errors.ts'
import { warnOfBlockedMap } from '../inspect/blocked-map.ts'
import { type Applied, compareObjects, readApplied } from '../inspect/cluster/applied.ts'
import { notePlatform } from '../inspect/cluster/platform.ts'
import { listNamespaces } from '../inspect/dry-run/namespaces.ts'
import type { Deployed } from '../inspect/functions/compare.ts'
import { formatProblem } from '../inspect/problems.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import { generateObjects } from '../inspect/wanted.ts'
import {
  describeKeptMap,
  planMapRemoval,
  refuseUnsupportedMap,
  removeMap,
  warnOfLeftMap,
} from './digest-map.ts'
import {
  checkFunctions,
  checkThroughCluster,
  refuseOlderBundle,
  refuseUnknownShortNames,
} from './functions.ts'
import { describeTakingBack, leaveToTool, takeBack, warnOfReapplying } from './gitops.ts'
import {
  dropOlderHashes,
  finishList,
  planListRemoval,
  prepareList,
  refresh,
  removeList,
} from './list.ts'
import { describeWeakening, warnOfUncovered } from './losses.ts'
import { describeApplied, record, runSteps, write } from './run.ts'
import { describeKeptStatic, testStaticCluster } from './static.ts'
import { chooseSyncToken } from './token.ts'
import type { Findings, Plan, RemovalOptions, SyncOptions, SyncResult, SyncRun } from './types.ts'

interface SyncPlan extends Plan {
  /** False if a token rotation needs another sync to finish. */
  isTokenCurrent: boolean
  /** What the functions answered to a direct call. It is empty if they could not be called. */
  deployed: readonly Deployed[]
}

/** Brings one cluster's webhooks to what the policies need. It reports failures and never throws. */
export function syncCluster(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: SyncOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (mask, result) => {
    const run = { ...options, mask, deployment, cluster, client }
    const applied = await readApplied(run, client, mask)
    record(result, describeApplied(applied))
    record(result, { warnings: await warnOfBlockedMap(run) })
    let isSynced = false
    try {
      const status = await syncWebhooks(run, applied, result)
      isSynced = status === 'synced' || status === 'unchanged'
      if (status === 'synced') record(result, { warnings: await warnOfLeftMap(run, applied) })
      const final = await refuseUnsupportedMap(run, result, status)
      if (isSynced && final === 'failed')
        record(result, { warnings: ['the webhooks are up to date all the same'] })
      return final
    } finally {
      // Revoked images must leave the verified list even if the sync fails or is paused.
      record(result, await finishList(run, applied, result.replacements, isSynced))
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
  return runSteps(cluster, async (mask, result) => {
    const run = { ...options, mask, deployment, cluster, client }
    record(result, { warnings: await warnOfBlockedMap(run) })
    record(result, await refresh(run, options.mode ?? 'apply'))
    const { status, written } = result.replacements ?? {}
    const unlessFailed = written ? 'synced' : 'unchanged'
    return refuseUnsupportedMap(run, result, status === 'failed' ? status : unlessFailed)
  })
}

/** Deletes our objects in one cluster. It reports failures and never throws. */
export function removeWebhooks(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: RemovalOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (mask, result) => {
    const run = { ...options, mask, deployment, cluster, client }
    const applied = await readApplied(run, client, mask)
    record(result, describeApplied(applied))
    if (isStaticCluster(cluster)) record(result, { warnings: [describeKeptStatic(cluster)] })
    record(result, { warnings: warnOfReapplying(applied.own) })
    const ofList = await planListRemoval(run, applied)
    const ofMap = await planMapRemoval(run, applied)
    const { changes } = compareObjects(applied, [], cluster)
    if ((options.mode ?? 'apply') !== 'apply') {
      record(result, { warnings: ofMap.unread ? [describeKeptMap(ofMap.unread)] : [] })
      record(result, { ...ofList, changes: [...changes, ...ofList.changes, ...ofMap.changes] })
      return result.changes.length === 0 ? 'unchanged' : 'drift'
    }
    record(result, { ...ofList, changes })
    record(result, await write(run, { stored: applied.own, wanted: [] }, []))
    if (result.error !== undefined) return 'failed'
    const removed = await removeList(run, ofList.changes)
    record(result, { ...removed, changes: [...changes, ...removed.changes] })
    const ended = await removeMap(run, ofMap)
    record(result, { ...ended, changes: [...result.changes, ...ended.changes] })
    if (result.error !== undefined) return 'failed'
    return result.changes.length === 0 ? 'unchanged' : 'synced'
  })
}

async function syncWebhooks(
  run: SyncRun,
  applied: Applied,
  result: SyncResult,
): Promise<SyncResult['status']> {
  const { mode = 'apply', client, cluster, isController } = run
  const isUnattended = isController && mode === 'apply'
  if (isUnattended && result.paused) return 'paused'
  if (isStaticCluster(cluster)) return testStaticCluster(run, applied, result)
  // The controller skips these notes, because nobody reads them and they cost calls in every run.
  if (!isUnattended)
    record(result, { warnings: (await notePlatform(client, cluster)).map(formatProblem) })
  const plan = await planSync(run, applied, result)
  if (result.changes.length > 0) record(result, { warnings: await warnOfUncovered(run, plan) })
  return mode === 'apply' ? apply(run, plan, applied, result) : preview(run, plan, result)
}

/** Generates the cluster's objects, and checks that they may replace the stored ones. */
async function planSync(run: SyncRun, applied: Applied, result: SyncResult): Promise<SyncPlan> {
  const { cluster, mask, mode = 'apply' } = run
  // A refusal stops a sync that would write. A preview only warns, because it is often run before
  // the functions are deployed.
  const refuse = (refusal: string | undefined, prefix = '') => {
    if (refusal === undefined) return
    if (mode === 'apply') throw new AdmissionError('CONFIG_INVALID', refusal)
    record(result, { warnings: [prefix + refusal] })
  }
  const caBundle = chooseCaBundle(run, applied)
  const { token, isCurrent, ...choice } = await chooseSyncToken(run, applied, caBundle)
  record(result, { warnings: choice.warnings })
  refuse(choice.refusal)
  const { wanted, warnings } = await generateObjects(run, mask.use(token), caBundle, applied.all)
  record(result, { warnings })
  const { changes, unstated } = compareObjects(applied, wanted, cluster)
  if (unstated.length > 0) throw new AdmissionError('CONFIG_INVALID', unstated.join('; '))
  const answer =
    token === undefined ? undefined : await checkFunctions(run, { token, caBundle }, wanted)
  const { deployed = [], refusal, ...found } = answer ?? {}
  record(result, found)
  refuse(refusal, mode === 'check' ? '' : 'a sync would stop: ')
  record(result, { changes })
  return { stored: applied.own, wanted, isTokenCurrent: isCurrent, deployed }
}

/** The controller cannot read `webhooks.caFile`, so the applied CA stays unless one is given. */
function chooseCaBundle({ cluster, caBundle }: SyncRun, applied: Applied): string | undefined {
  if (caBundle !== undefined || !cluster.webhooks?.caFile) return caBundle
  if (applied.caBundle !== undefined) return applied.caBundle
  const message = 'no applied webhook has the CA of webhooks.caFile: run `countersign sync` once'
  throw new AdmissionError('CONFIG_INVALID', message)
}

async function preview(
  run: SyncRun,
  plan: SyncPlan,
  result: SyncResult,
): Promise<SyncResult['status']> {
  if (result.functions === undefined) {
    const { deployed: _, ...found } = await checkThroughCluster(run, plan.stored)
    record(result, found)
  }
  const isLeft = leaveToTool(run, plan, result)
  const loss = !isLeft && plan.deployed.length > 0 && describeWeakening(run, plan, plan.deployed)
  if (loss) record(result, warnOfWeakening(loss))
  if (run.takesBack) record(result, describeTakingBack(plan))
  const differs = result.changes.length > 0 || result.ownership?.length
  return differs || !plan.isTokenCurrent ? 'drift' : 'unchanged'
}

async function apply(
  run: SyncRun,
  plan: SyncPlan,
  applied: Applied,
  result: SyncResult,
): Promise<SyncResult['status']> {
  const { client, isController, sequence } = run
  const hasChanges = result.changes.length > 0
  // The namespaces are listed before any write, so that a missing right changes nothing.
  const namespaces = await listNamespaces(client)
  const { deployed, ...found } =
    plan.deployed.length > 0
      ? { deployed: plan.deployed }
      : await checkThroughCluster(run, plan.stored, namespaces)
  record(result, found)
  // Even without a change, the controller must not go on to audit with an older bundle.
  refuseOlderBundle(sequence, deployed)
  if (leaveToTool(run, plan, result)) return 'drift'
  if (plan.deployed.length === 0) refuseUnknownShortNames(run, plan, deployed)
  const loss = (isController || hasChanges) && describeWeakening(run, plan, deployed)
  if (loss && isController) {
    const warning = `nothing was written, because ${loss}: if the change is intended, run \`countersign sync\``
    record(result, { warnings: [warning] })
    return 'drift'
  }
  if (loss) record(result, warnOfWeakening(loss))
  // The API server may reach another data centre than this machine, so that one is waited for too.
  if (hasChanges && run.waitForLag && plan.deployed.length > 0)
    await checkThroughCluster(run, plan.stored, namespaces)
  if (hasChanges) record(result, await prepareList(run, applied, deployed))
  // If the cluster has no valid token to go back to, a rollback would shut it out or leave it open.
  const waitsForToken = run.waitForLag !== undefined && applied.listed === undefined
  record(result, await write(run, plan, namespaces, { waitsForToken }))
  if (result.error !== undefined) return 'failed'
  record(result, await dropOlderHashes(run, result.replacements))
  if (run.takesBack) await takeBack(run, plan, result)
  if (!plan.isTokenCurrent) return 'drift'
  return hasChanges || result.ownership?.length ? 'synced' : 'unchanged'
}

/**
 * Warns of weaker webhooks. Unlike the controller, the command line still writes them, because
 * users may sync their files before they deploy them.
 */
function warnOfWeakening(loss: string): Findings {
  return { warnings: [`${loss}: if these files are outdated, sync the current ones`] }
}
