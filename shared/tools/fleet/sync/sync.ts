import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import type { Deployment } from '../../../deployment/deployment.ts'
import { AdmissionError } from '../../../errors.ts'
import { type Applied, compareObjects } from '../inspect/cluster/applied.ts'
import { notePlatform } from '../inspect/cluster/platform.ts'
import { listNamespaces } from '../inspect/dry-run/namespaces.ts'
import type { Deployed } from '../inspect/functions/compare.ts'
import { formatProblem } from '../inspect/problems.ts'
import { generateObjects } from '../inspect/wanted.ts'
import { checkFunctions, checkThroughCluster, refuseOlderBundle } from './functions.ts'
import { finishList, planListRemoval, prepareList, refresh, removeList } from './list.ts'
import { describeLoss, warnOfUncovered } from './losses.ts'
import { readCluster, runSteps, write } from './run.ts'
import { chooseSyncToken } from './token.ts'
import type { Plan, RemovalOptions, SyncOptions, SyncResult, SyncRun } from './types.ts'

interface SyncPlan extends Plan {
  /** False while a rotation waits for another sync. */
  isTokenCurrent: boolean
  /** What the functions told a direct call. Empty if they could not be asked from here. */
  deployed: readonly Deployed[]
}

/** Brings one cluster's webhooks to what the policies need. It reports failures and never throws. */
export function syncCluster(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: SyncOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (state) => {
    const run = { ...options, ...state, deployment, cluster, client }
    const applied = await readCluster(run)
    // A sync that fails, or is paused, must not keep a revocation from the list.
    return syncWebhooks(run, applied).finally(() => finishList(run, applied))
  })
}

/** Refreshes one cluster's list, without reading its webhooks. It reports failures and never throws. */
export function refreshCluster(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: SyncOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (state) => {
    await refresh({ ...options, ...state, deployment, cluster, client }, options.mode ?? 'apply')
    const { status, written } = state.result.replacements ?? {}
    if (status === 'failed') return 'failed'
    return written ? 'synced' : 'unchanged'
  })
}

/** Deletes our objects in one cluster. It reports failures and never throws. */
export function removeWebhooks(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: RemovalOptions,
): Promise<SyncResult> {
  return runSteps(cluster, async (state) => {
    const run = { ...options, ...state, deployment, cluster, client }
    const { mode = 'apply', result } = run
    const applied = await readCluster(run)
    const ofList = await planListRemoval(run, applied)
    result.changes = compareObjects(applied, [], cluster).changes
    if (mode !== 'apply') result.changes.push(...ofList)
    else if ((await write(run, { stored: applied.own, wanted: [] }, [])) === 'failed')
      return 'failed'
    else result.changes.push(...(await removeList(run, ofList)))
    if (result.changes.length === 0) return 'unchanged'
    return mode === 'apply' ? 'synced' : 'drift'
  })
}

async function syncWebhooks(run: SyncRun, applied: Applied): Promise<SyncResult['status']> {
  const { mode = 'apply', client, cluster, isController, result } = run
  const isUnattended = isController && mode === 'apply'
  if (isUnattended && result.paused) return 'paused'
  // The controller has nobody to tell, and would ask again in every run.
  if (!isUnattended)
    result.warnings.push(...(await notePlatform(client, cluster)).map(formatProblem))
  const plan = await planSync(run, applied)
  await warnOfUncovered(run, plan)
  return mode === 'apply' ? apply(run, plan, applied) : preview(run, plan)
}

/** Generates the cluster's objects, and checks that they may replace the stored ones. */
async function planSync(run: SyncRun, applied: Applied): Promise<SyncPlan> {
  const { cluster, mask, result } = run
  const caBundle = chooseCaBundle(run, applied)
  const { token, isCurrent } = await chooseSyncToken(run, applied, caBundle)
  const { wanted, warnings } = await generateObjects(run, mask.use(token), caBundle, applied.all)
  result.warnings.push(...warnings)
  const { changes, unstated } = compareObjects(applied, wanted, cluster)
  if (unstated.length > 0) throw new AdmissionError('CONFIG_INVALID', unstated.join('; '))
  const deployed = token === undefined ? [] : await checkFunctions(run, { token, caBundle })
  result.changes = changes
  return { stored: applied.own, wanted, isTokenCurrent: isCurrent, deployed }
}

/** A function cannot read `webhooks.caFile`, so the applied CA stays unless one is given. */
function chooseCaBundle({ cluster, caBundle }: SyncRun, applied: Applied): string | undefined {
  if (caBundle !== undefined || !cluster.webhooks?.caFile) return caBundle
  if (applied.caBundle !== undefined) return applied.caBundle
  const message = 'no applied webhook has the CA of webhooks.caFile: run `countersign sync` once'
  throw new AdmissionError('CONFIG_INVALID', message)
}

async function preview(run: SyncRun, plan: SyncPlan): Promise<SyncResult['status']> {
  const { result } = run
  if (result.functions === undefined) await checkThroughCluster(run, plan.stored)
  const loss = plan.deployed.length > 0 && describeLoss(run, plan, plan.deployed)
  if (loss) warnOfLoss(run, loss)
  return result.changes.length > 0 || !plan.isTokenCurrent ? 'drift' : 'unchanged'
}

async function apply(
  run: SyncRun,
  plan: SyncPlan,
  applied: Applied,
): Promise<SyncResult['status']> {
  const { client, isController, sequence, result } = run
  // Listed before any write, so that a missing right changes nothing.
  const namespaces = await listNamespaces(client)
  const deployed =
    plan.deployed.length > 0
      ? plan.deployed
      : await checkThroughCluster(run, plan.stored, namespaces)
  // Even without a change, the controller must not go on to audit with an older bundle.
  refuseOlderBundle(sequence, deployed)
  const loss = (isController || result.changes.length > 0) && describeLoss(run, plan, deployed)
  if (loss && isController) {
    result.warnings.push(
      `nothing was written, because ${loss}: if the change is meant, run \`countersign sync\``,
    )
    return 'drift'
  }
  if (loss) warnOfLoss(run, loss)
  if (result.changes.length > 0) await prepareList(run, applied, deployed)
  const status = await write(run, plan, namespaces)
  return status === 'failed' || plan.isTokenCurrent ? status : 'drift'
}

/** An operator is only warned, since files may be synced before they are deployed. */
function warnOfLoss({ result }: SyncRun, loss: string): void {
  result.warnings.push(`${loss}: if these files are outdated, sync the current ones`)
}
