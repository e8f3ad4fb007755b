import type { ClusterConfig } from '../../../deployment/config.ts'
import { toAdmissionError } from '../../../errors.ts'
import { mapStrings } from '../../../json.ts'
import { wait } from '../../../timeout.ts'
import { type Applied, readApplied } from '../inspect/cluster/applied.ts'
import { describeObject, isPaused, PAUSED_ANNOTATION } from '../inspect/cluster/objects.ts'
import type { Namespace } from '../inspect/dry-run/namespaces.ts'
import { TokenMask } from '../inspect/mask.ts'
import { rollOut } from './roll-out.ts'
import type { Plan, Run, SyncResult } from './types.ts'

// The steps that a sync and a removal share.

/** How long all API servers of a cluster get to see a write, milliseconds. A watch takes far less. */
const SETTLE_MS = 1000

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

/** Runs the steps, and returns their result without tokens. It reports failures and never throws. */
export async function runSteps(
  cluster: ClusterConfig,
  steps: (state: Pick<Run, 'mask' | 'result'>) => Promise<SyncResult['status']>,
): Promise<SyncResult> {
  const mask = new TokenMask()
  const result = createResult(cluster)
  try {
    result.status = await steps({ mask, result })
  } catch (thrown) {
    const { code, message } = toAdmissionError(thrown, 'syncing')
    result.error = message
    if (code === 'POLICY_BUNDLE_REFUSED') result.isOutdated = true
  }
  const { changes, warnings, error, replacements } = result
  return {
    ...result,
    changes: changes.map(({ before, after, ...change }) => ({
      ...change,
      ...(before && { before: mapStrings(before, mask.apply) }),
      ...(after && { after: mapStrings(after, mask.apply) }),
    })),
    warnings: warnings.map(mask.apply),
    ...(error !== undefined && { error: mask.apply(error) }),
    ...(replacements && {
      replacements: {
        ...replacements,
        warnings: replacements.warnings.map(mask.apply),
        errors: replacements.errors.map(mask.apply),
      },
    }),
  }
}

export async function readCluster(run: Run): Promise<Applied> {
  const { client, mask, result } = run
  const applied = await readApplied(run, client, mask)
  for (const other of applied.others)
    result.warnings.push(`${describeObject(other)} calls another deployment, and is left alone`)
  result.paused = applied.own.some(isPaused)
  if (result.paused)
    result.warnings.push(`${PAUSED_ANNOTATION} is set, so the controller leaves this cluster alone`)
  return applied
}

/** Writes what differs, and tests it in these namespaces. If either fails, it puts the cluster back. */
export async function write(
  run: Run,
  { stored, wanted }: Plan,
  namespaces: readonly Namespace[],
): Promise<SyncResult['status']> {
  const { client, cluster, mask, result, hash, signal, settleMs = SETTLE_MS } = run
  const outcome = await rollOut(stored, wanted, {
    client,
    hash,
    namespaces,
    platform: cluster.platform,
    settle: () => wait(settleMs, signal),
    read: async () => (await readApplied(run, client, mask)).own,
  })
  if ('error' in outcome) {
    Object.assign(result, outcome)
    return 'failed'
  }
  result.warnings.push(...outcome.untested)
  result.tested = wanted.length > 0 && outcome.untested.length === 0
  return result.changes.length > 0 ? 'synced' : 'unchanged'
}
