import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { type Deployment, getClusterPolicies } from '../../../deployment/deployment.ts'
import { AdmissionError, toAdmissionError } from '../../../errors.ts'
import { type JsonObject, mapStrings } from '../../../json.ts'
import { wait } from '../../../timeout.ts'
import { compareObjects, maskToken, readApplied } from '../inspect/applied.ts'
import { findUnstatedChoices } from '../inspect/choices.ts'
import { TokenMask } from '../inspect/mask.ts'
import { describeObject, getContent, isPaused, PAUSED_ANNOTATION } from '../inspect/objects.ts'
import { listNamespaces } from '../inspect/probe-pods.ts'
import { chooseCaBundle, generateObjects } from '../inspect/wanted.ts'
import { warnOfPlatform, warnOfUncovered } from './coverage.ts'
import { askDirectly, askThroughCluster } from './functions.ts'
import { type Deployed, explainMayBeNewer, refuseOlderBundle } from './order.ts'
import { findLosingPolicies } from './removed.ts'
import { rollOut } from './roll-out.ts'
import { chooseSyncToken } from './token.ts'
import type { SyncOptions, SyncResult, SyncRun } from './types.ts'

/** How long all API servers of a cluster get to see a write, milliseconds. A watch takes far less. */
const SETTLE_MS = 1000

/** Brings one cluster's webhooks to what the policies need. It reports failures and never throws. */
export async function syncCluster(
  deployment: Deployment,
  cluster: ClusterConfig,
  client: KubeClient,
  options: SyncOptions,
): Promise<SyncResult> {
  const mask = new TokenMask()
  const result = createResult(cluster)
  try {
    result.status = await run({ deployment, cluster, client, mask, result, ...options })
  } catch (thrown) {
    const { code, message } = toAdmissionError(thrown, 'syncing')
    result.error = message
    if (code === 'POLICY_BUNDLE_REFUSED') result.isOutdated = true
  }
  const { changes, warnings, error } = result
  return {
    ...result,
    changes: changes.map(({ before, after, ...change }) => ({
      ...change,
      ...(before && { before: mapStrings(before, mask.apply) }),
      ...(after && { after: mapStrings(after, mask.apply) }),
    })),
    warnings: warnings.map(mask.apply),
    ...(error !== undefined && { error: mask.apply(error) }),
  }
}

/** The result for a cluster of which nothing is known. */
export function createResult({ name }: ClusterConfig): SyncResult {
  return {
    cluster: name,
    status: 'failed',
    changes: [],
    paused: false,
    tested: false,
    warnings: [],
  }
}

async function run(context: SyncRun): Promise<SyncResult['status']> {
  const { client, mask, result, hash, signal, mode = 'apply', settleMs = SETTLE_MS } = context
  const applied = await readApplied(context, client, mask)
  const { own: stored, others } = applied
  for (const other of others)
    result.warnings.push(`${describeObject(other)} calls another deployment, and is left alone`)
  result.paused = stored.some(isPaused)
  if (result.paused && context.obeyPause) return 'paused'
  if (result.paused)
    result.warnings.push(`${PAUSED_ANNOTATION} is set, so the controller leaves this cluster alone`)

  // The controller has nobody to tell, and would ask again in every run.
  if (!context.remove && !context.obeyPause) await warnOfPlatform(context)
  const { wanted, isTokenCurrent, deployed } = context.remove
    ? { wanted: [], isTokenCurrent: true, deployed: [] }
    : await prepare(context, stored)
  const isChanged = result.changes.push(...compareObjects(applied, wanted, context.cluster)) > 0
  if (!context.remove) await warnOfUncovered(context, stored, wanted)
  if (mode !== 'apply') {
    if (result.functions === undefined && !context.remove) await askThroughCluster(context, stored)
    if (deployed.length > 0) warnOfLoss(context, stored, wanted, deployed)
    return isChanged || !isTokenCurrent ? 'drift' : 'unchanged'
  }

  // Listed before any write, so that a missing right changes nothing.
  const namespaces = context.remove ? [] : await listNamespaces(client)
  const isAsked = deployed.length > 0 || context.remove
  const reports = isAsked ? deployed : await askThroughCluster(context, stored, namespaces)
  // Even without a change, the controller must not go on to audit with an older bundle.
  if (context.keepNeeded || (isChanged && !context.remove)) {
    refuseOlderBundle(context.sequence, reports)
    if (warnOfLoss(context, stored, wanted, reports) && context.keepNeeded) return 'drift'
  }
  const outcome = await rollOut(stored, wanted, {
    client,
    hash,
    namespaces,
    platform: context.cluster.platform,
    settle: () => wait(settleMs, signal),
    read: async () => (await readApplied(context, client, mask)).own,
  })
  if ('error' in outcome) {
    Object.assign(result, outcome)
    return 'failed'
  }
  result.warnings.push(...outcome.untested)
  result.tested = !context.remove && outcome.untested.length === 0
  if (!isTokenCurrent) return 'drift'
  return isChanged ? 'synced' : 'unchanged'
}

/** Warns, and returns true, if the wanted webhooks take from policies that the functions may enforce. */
function warnOfLoss(
  { deployment, cluster, hash, sequence, keepNeeded, result }: SyncRun,
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
  deployed: readonly Deployed[],
): boolean {
  const { policySet } = getClusterPolicies(deployment, cluster, hash)
  const why = explainMayBeNewer({ policySet, sequence }, deployed)
  const applied = stored.map((each) => getContent(each, { platform: cluster.platform, wanted }))
  const losing = why === undefined ? [] : findLosingPolicies(applied, wanted)
  if (losing.length === 0) return false
  const loss = `the new webhooks enforce less for ${losing.join(', ')}, and ${why}`
  result.warnings.push(
    keepNeeded
      ? `nothing was written, because ${loss}: if the change is meant, run \`countersign sync\``
      : `${loss}: if these files are outdated, sync the current ones`,
  )
  return true
}

/** Generates the cluster's objects, and checks that they may replace the stored ones. */
async function prepare(context: SyncRun, stored: readonly JsonObject[]) {
  const { cluster, mask, result } = context
  const caBundle = chooseCaBundle(cluster, context.caBundle, stored)
  const { token, isCurrent } = await chooseSyncToken(context, stored, caBundle)
  const { wanted, warnings } = await generateObjects(context, maskToken(mask, token), caBundle)
  result.warnings.push(...warnings)
  const unstated = findUnstatedChoices(stored, wanted, cluster.webhooks ?? {})
  if (unstated.length > 0) throw new AdmissionError('CONFIG_INVALID', unstated.join('; '))
  const deployed = token === undefined ? [] : await askDirectly(context, token, caBundle)
  return { wanted, isTokenCurrent: isCurrent, deployed }
}
