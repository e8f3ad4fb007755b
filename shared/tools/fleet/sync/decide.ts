import { AdmissionError } from '../../../errors.ts'
import type { Applied } from '../inspect/cluster/applied.ts'
import { isPaused } from '../inspect/cluster/objects.ts'
import { notePlatform } from '../inspect/cluster/platform.ts'
import { listNamespaces, type Namespace } from '../inspect/dry-run/namespaces.ts'
import type { Deployed } from '../inspect/functions/compare.ts'
import { formatProblem } from '../inspect/problems.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import { type Comparison, compareCluster } from './compare.ts'
import { checkThroughCluster, describeOlderRules, refuseOlderBundle } from './functions.ts'
import { changesOwner, describeTakingBack, leaveToTool, takeBack } from './gitops.ts'
import { dropOlderHashes, prepareList } from './list.ts'
import { describeWeakening, warnOfUncovered } from './losses.ts'
import { writeWebhooks } from './run.ts'
import { testStaticCluster } from './static.ts'
import type { Notes, SyncResult, SyncRun, Write } from './types.ts'

interface WritePlan {
  writes: readonly Write[]
  /** The status of the cluster once all writes are made. */
  status: SyncResult['status']
}

/** Decides what a sync writes, and writes nothing itself. Throws if the sync is refused. */
export async function planSync(run: SyncRun, applied: Applied, notes: Notes): Promise<WritePlan> {
  const { mode = 'apply', client, cluster, isController } = run
  const isUnattended = isController && mode === 'apply'
  if (isUnattended && applied.own.some(isPaused)) return { writes: [], status: 'paused' }
  if (isStaticCluster(cluster))
    return { writes: [], status: await testStaticCluster(run, applied, notes) }
  // The controller skips these notes, because nobody reads them and they cost calls in every run.
  if (!isUnattended) notes.warn(...(await notePlatform(client, cluster)).map(formatProblem))

  const comparison = await compareCluster(run, applied, notes)
  const hasChanges = comparison.changes.length > 0
  if (hasChanges) notes.warn(...(await warnOfUncovered(run, comparison)))
  const differs = hasChanges || changesOwner(run, comparison)
  if (mode !== 'apply') {
    await preview(run, comparison, notes)
    return { writes: [], status: differs || !comparison.isTokenCurrent ? 'drift' : 'unchanged' }
  }

  const checked = await checkBeforeWriting(run, comparison, notes)
  if (checked === undefined) return { writes: [], status: 'drift' }
  const writes = listWrites(run, applied, comparison, checked)
  if (!comparison.isTokenCurrent) return { writes, status: 'drift' }
  return { writes, status: differs ? 'synced' : 'unchanged' }
}

/**
 * The order matters: the verified list is prepared before any webhook asks for a new hash, and
 * keeps its older hashes for as long as a rollback may need them.
 */
function listWrites(
  run: SyncRun,
  applied: Applied,
  comparison: Comparison,
  { namespaces, deployed }: Checked,
): Write[] {
  // If the cluster has no valid token to go back to, a rollback would shut it out or leave it open.
  const waitsForToken = run.waitForLag !== undefined && applied.listed === undefined
  const writes: Write[] = []
  if (comparison.changes.length > 0) writes.push(() => prepareList(run, applied, deployed))
  writes.push(() => writeWebhooks(run, comparison, namespaces, { waitsForToken }))
  writes.push(({ replacements }) => dropOlderHashes(run, replacements))
  if (run.takesBack) writes.push(() => takeBack(run, comparison))
  return writes
}

interface Checked {
  namespaces: readonly Namespace[]
  /** What the functions run, whether they were asked directly or through the cluster. */
  deployed: readonly Deployed[]
}

/** Returns what the writes need, or undefined if the change is left to a GitOps tool or a person. */
async function checkBeforeWriting(
  run: SyncRun,
  comparison: Comparison,
  notes: Notes,
): Promise<Checked | undefined> {
  const { client, isController, sequence } = run
  const hasChanges = comparison.changes.length > 0
  const hasDirectAnswer = comparison.deployed.length > 0
  // The namespaces are listed before any write, so that a missing right changes nothing.
  const namespaces = await listNamespaces(client)
  const { deployed, refusal, ...found } = hasDirectAnswer
    ? { deployed: comparison.deployed, refusal: undefined }
    : await checkThroughCluster(run, comparison.stored, namespaces)
  notes.add(found)
  // Even without a change, the controller must not go on to audit with an older bundle.
  refuseOlderBundle(sequence, deployed)
  if (refusal !== undefined) throw new AdmissionError('CONFIG_INVALID', refusal)
  if (leaveToTool(run, comparison, notes)) return undefined
  const older = hasChanges && describeOlderRules(run, comparison, deployed)
  if (older) throw new AdmissionError('CONFIG_INVALID', older)
  const loss = (isController || hasChanges) && describeWeakening(run, comparison, deployed)
  if (loss && isController) {
    notes.warn(
      `nothing was written, because ${loss}: if the change is intended, run \`countersign sync\``,
    )
    return undefined
  }
  if (loss) notes.warn(warnOfWeakening(loss))
  // The API server may reach another data centre than this machine, so that one is waited for too.
  if (hasChanges && run.waitForLag && hasDirectAnswer)
    await checkThroughCluster(run, comparison.stored, namespaces)
  return { namespaces, deployed }
}

/** Notes what a sync that writes would report. */
async function preview(run: SyncRun, comparison: Comparison, notes: Notes): Promise<void> {
  const { stored, changes, deployed, knowsFunctions } = comparison
  const {
    deployed: reported,
    refusal,
    ...found
  } = knowsFunctions ? { deployed, refusal: undefined } : await checkThroughCluster(run, stored)
  notes.add(found)
  if (refusal !== undefined) notes.warn(refusal)
  const older = changes.length > 0 && describeOlderRules(run, comparison, reported)
  if (older) notes.warn(older)
  const isLeft = leaveToTool(run, comparison, notes)
  const loss = !isLeft && deployed.length > 0 && describeWeakening(run, comparison, deployed)
  if (loss) notes.warn(warnOfWeakening(loss))
  if (run.takesBack) notes.add(describeTakingBack(comparison))
}

/**
 * Warns of weaker webhooks. Unlike the controller, the command line still writes them, because
 * users may sync their files before they deploy them.
 */
function warnOfWeakening(loss: string): string {
  return `${loss}: if these files are outdated, sync the current ones`
}
