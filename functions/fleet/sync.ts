import type { ClusterConfig } from '#functions/deployment/config.ts'
import { type Deployment, getClusterPolicies } from '#functions/deployment/deployment.ts'
import { fromBase64, fromUtf8 } from '#shared/bytes.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { type JsonObject, mapStrings } from '#shared/json.ts'
import type { FetchPort, HashPort, TrustingFetch } from '#shared/ports.ts'
import { wait } from '#shared/timeout.ts'
import { findUnstatedChoices } from '#shared/tools/fleet/sync/choices.ts'
import {
  findInstallation,
  listAdmissionObjects,
  listUrls,
  nameTaken,
} from '#shared/tools/fleet/sync/installation.ts'
import { TokenMask } from '#shared/tools/fleet/sync/mask.ts'
import {
  describeObject,
  findObject,
  getContent,
  isPaused,
  PAUSED_ANNOTATION,
} from '#shared/tools/fleet/sync/objects.ts'
import { type Change, listChanges } from '#shared/tools/fleet/sync/plan.ts'
import { listNamespaces, readProbeReports } from '#shared/tools/fleet/sync/probe.ts'
import { findLosingPolicies } from '#shared/tools/fleet/sync/removed.ts'
import { type Rollback, rollOut } from '#shared/tools/fleet/sync/roll-out.ts'
import { type Deployed, explainMayBeNewer, refuseOlderBundle } from './sync-order.ts'
import { checkDeployment } from './sync-precheck.ts'
import {
  chooseCaBundle,
  chooseToken,
  generateObjects,
  getIdentity,
  type Subject,
} from './sync-wanted.ts'

/** How long all API servers of a cluster get to see a write, milliseconds. A watch takes far less. */
const SETTLE_MS = 1000

/** Stands for a token that a comparison can do without. */
const UNKNOWN_TOKEN = '0'.repeat(40)

export interface SyncOptions {
  /** `check` only compares. `dry-run` also calls the deployment. Defaults to `apply`. */
  mode?: 'apply' | 'dry-run' | 'check'
  /** The cluster is to have none of our objects. */
  remove?: boolean
  /** Writes nothing to a paused cluster. The controller sets it; an operator's own run does not. */
  obeyPause?: boolean
  /**
   * Takes nothing from the webhooks while the functions may run newer policies. The controller sets
   * it. An operator's own run only warns, since files may be synced before they are deployed.
   */
  keepNeeded?: boolean
  /** The sequence of the policy bundle that the policies are from. */
  sequence?: number | undefined
  /** Needed unless the applied webhooks have the newest one. */
  token?: string | undefined
  /** `webhooks.caFile` as base64 of PEM. Without it, the applied one stays. */
  caBundle?: string | undefined
  fetch: FetchPort
  trustingFetch?: TrustingFetch | undefined
  hash: HashPort
  signal: AbortSignal
  settleMs?: number
}

/** What came of one cluster. It contains no token. */
export interface SyncResult {
  cluster: string
  /** `drift`: the cluster still differs from the config, by `changes` or by a superseded token. */
  status: 'unchanged' | 'synced' | 'drift' | 'paused' | 'failed'
  /** What differed at the start. */
  changes: Change[]
  paused: boolean
  /** True if a dry-run Pod was answered in every phase that has webhooks. */
  tested: boolean
  warnings: string[]
  error?: string
  /** Present if the functions run a newer policy bundle than `sequence`. */
  isOutdated?: true
  /** Present if writing or the dry-run Pod failed, so that a rollout should stop. */
  rollback?: Rollback
}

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

interface Run extends Subject, SyncOptions {
  client: KubeClient
  mask: TokenMask
  /** Filled in step by step, so that a failure reports what was found before it. */
  result: SyncResult
}

async function run(context: Run): Promise<SyncResult['status']> {
  const { client, mask, result, hash, signal, mode = 'apply', settleMs = SETTLE_MS } = context
  const identity = getIdentity(context)
  const all = await listAdmissionObjects(client)
  for (const { token } of listUrls(all)) mask.add(token)
  const { own: stored, others } = findInstallation(all, identity)
  for (const other of others)
    result.warnings.push(`${describeObject(other)} calls another deployment, and is left alone`)
  result.paused = stored.some(isPaused)
  if (result.paused && context.obeyPause) return 'paused'
  if (result.paused)
    result.warnings.push(`${PAUSED_ANNOTATION} is set, so the controller leaves this cluster alone`)

  const { wanted, isTokenCurrent, deployed } = context.remove
    ? { wanted: [], isTokenCurrent: true, deployed: [] }
    : await prepare(context, stored)
  const taken = wanted.find((each) => findObject(all, each) && !findObject(stored, each))
  if (taken !== undefined) throw nameTaken(taken)
  const isChanged = result.changes.push(...listChanges(stored.map(getContent), wanted)) > 0
  if (mode !== 'apply') {
    if (deployed.length > 0) warnOfLoss(context, stored, wanted, deployed)
    return isChanged || !isTokenCurrent ? 'drift' : 'unchanged'
  }

  // Listed before any write, so that a missing right changes nothing.
  const namespaces = context.remove ? [] : await listNamespaces(client)
  // Even without a change, the controller must not go on to audit with an older bundle.
  if (context.keepNeeded || (isChanged && !context.remove)) {
    const reports =
      deployed.length > 0 ? deployed : await readProbeReports(stored, { client, hash, namespaces })
    refuseOlderBundle(context.sequence, reports)
    if (warnOfLoss(context, stored, wanted, reports) && context.keepNeeded) return 'drift'
  }
  const outcome = await rollOut(stored, wanted, {
    client,
    hash,
    namespaces,
    settle: () => wait(settleMs, signal),
    read: async () => findInstallation(await listAdmissionObjects(client), identity).own,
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
  { deployment, cluster, hash, sequence, keepNeeded, result }: Run,
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
  deployed: readonly Deployed[],
): boolean {
  const { policySet } = getClusterPolicies(deployment, cluster, hash)
  const why = explainMayBeNewer({ policySet, sequence }, deployed)
  const losing = why === undefined ? [] : findLosingPolicies(stored.map(getContent), wanted)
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
async function prepare(context: Run, stored: readonly JsonObject[]) {
  const { cluster, mask, result, mode = 'apply' } = context
  const applied = listUrls(stored).map(({ token }) => token)
  const chosen = chooseToken(context, context.token, applied)
  const give = 'give it with --token-file or --token-dir'
  if (chosen === undefined) {
    const found = applied.length === 0 ? 'no webhooks are applied' : 'the applied token is revoked'
    const message = `${found}, and the config has only the hash of the token: ${give}`
    if (mode === 'apply') throw new AdmissionError('CONFIG_INVALID', message)
    result.warnings.push(message)
  } else if (chosen.isSuperseded) {
    result.warnings.push(`a rotation has made a newer token: ${give}, before \`tokens revoke\``)
  }
  const token = chosen?.token ?? UNKNOWN_TOKEN
  mask.current = token
  if (chosen !== undefined) mask.add(token)
  const caBundle = chooseCaBundle(cluster, context.caBundle, stored)
  const { wanted, warnings } = await generateObjects(context, token, caBundle)
  result.warnings.push(...warnings)
  const unstated = findUnstatedChoices(stored, wanted, cluster.webhooks ?? {})
  if (unstated.length > 0) throw new AdmissionError('CONFIG_INVALID', unstated.join('; '))
  const deployed =
    chosen === undefined || mode === 'check' ? [] : await precheck(context, token, caBundle)
  return { wanted, isTokenCurrent: chosen?.isSuperseded === false, deployed }
}

async function precheck(
  context: Run,
  token: string,
  caBundle: string | undefined,
): Promise<Deployed[]> {
  const { trustingFetch, result, mode } = context
  const ca = caBundle === undefined ? undefined : fromBase64(caBundle)
  const fetch = ca && trustingFetch ? await trustingFetch(fromUtf8(ca)) : context.fetch
  try {
    const { warnings, deployed } = await checkDeployment({ ...context, token, fetch })
    result.warnings.push(...warnings)
    return deployed
  } catch (thrown) {
    // A change is previewed before it is deployed.
    if (mode !== 'dry-run' || !(thrown instanceof AdmissionError)) throw thrown
    result.warnings.push(`a sync would stop: ${thrown.message}`)
    return []
  }
}
