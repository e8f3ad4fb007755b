import type { ClusterConfig } from '../../../deployment/config.ts'
import { toAdmissionError } from '../../../errors.ts'
import { mapStrings } from '../../../json.ts'
import { wait } from '../../../timeout.ts'
import { type Applied, readApplied } from '../inspect/cluster/applied.ts'
import { describeObject, isPaused, PAUSED_ANNOTATION } from '../inspect/cluster/objects.ts'
import type { Namespace } from '../inspect/dry-run/namespaces.ts'
import { LAG_MS } from '../inspect/functions/ask-again.ts'
import { TokenMask } from '../inspect/mask.ts'
import { rollOut } from './roll-out.ts'
import type { ClusterRun, Findings, Notes, Plan, SyncResult, Write } from './types.ts'

// These are the steps that a sync and a removal share.

/**
 * How long all API servers of a cluster get to see a write, in milliseconds. Their watches usually
 * take far less.
 */
export const SETTLE_MS = 1000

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

/** Collects the result of one cluster. */
export class Progress implements Notes {
  #result: SyncResult

  constructor(cluster: ClusterConfig) {
    this.#result = createResult(cluster)
  }

  get result(): Readonly<SyncResult> {
    return this.#result
  }

  add({ warnings = [], ...found }: Findings): void {
    this.#result = { ...this.#result, ...found, warnings: [...this.#result.warnings, ...warnings] }
  }

  warn(...warnings: string[]): void {
    this.add({ warnings })
  }
}

/** Makes the writes in order, and none after one that fails. Returns true if all were made. */
export async function runWrites(writes: readonly Write[], progress: Progress): Promise<boolean> {
  for (const next of writes) {
    const found = await next(progress.result)
    progress.add(found)
    if (found.error !== undefined) return false
  }
  return true
}

/**
 * Runs the steps, and returns their result without tokens. It never throws: if a step fails, the
 * result has the error and everything that was found before.
 */
export async function runSteps(
  cluster: ClusterConfig,
  steps: (mask: TokenMask, progress: Progress) => Promise<SyncResult['status']>,
): Promise<SyncResult> {
  const mask = new TokenMask()
  const progress = new Progress(cluster)
  try {
    progress.add({ status: await steps(mask, progress) })
  } catch (thrown) {
    const { code, message } = toAdmissionError(thrown, 'syncing')
    progress.add({
      error: message,
      ...(code === 'POLICY_BUNDLE_REFUSED' && { isOutdated: true }),
    })
  }
  const { result } = progress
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

/** Tells whether the cluster is paused, and names the objects of other deployments. */
export function describeApplied({ own, others }: Applied): Findings {
  const paused = own.some(isPaused)
  const warnings = others.map(
    (other) => `${describeObject(other)} calls another deployment, and is left alone`,
  )
  if (paused)
    warnings.push(`${PAUSED_ANNOTATION} is set, so the controller leaves this cluster alone`)
  return { paused, warnings }
}

/**
 * Writes what differs, and tests it in these namespaces. If either fails, it rolls the cluster
 * back, and returns the `error`.
 */
export async function writeWebhooks(
  run: ClusterRun,
  { stored, wanted }: Plan,
  namespaces: readonly Namespace[],
  { waitsForToken = false } = {},
): Promise<Findings> {
  const { client, cluster, mask, hash, signal, settleMs = SETTLE_MS } = run
  const outcome = await rollOut(stored, wanted, {
    client,
    hash,
    namespaces,
    platform: cluster.platform,
    roundsForToken: waitsForToken ? LAG_MS / SETTLE_MS : 0,
    settle: () => wait(settleMs, signal),
    read: async () => (await readApplied(run, client, mask)).own,
  })
  if ('error' in outcome) return outcome
  return { warnings: outcome.untested, tested: wanted.length > 0 && outcome.untested.length === 0 }
}
