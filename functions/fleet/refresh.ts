import type { ClusterConfig } from '#shared/deployment/config.ts'
import { onAbort } from '#shared/timeout.ts'
import { describeEntries, type ListResult } from '#shared/tools/fleet/verified-list/result.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import type { ControllerRun } from './run-record.ts'

/**
 * The share of a run's time that a refresh may spend verifying. The rest is kept for removing
 * entries from the list.
 */
const VERIFYING_SHARE = 0.8

/** A signal that ends before the run does. `release` must be called when the run is over. */
export function limitVerifying(
  run: AbortSignal,
  runMs: number,
): { signal: AbortSignal; release: () => void } {
  const controller = new AbortController()
  const timer = setTimeout(() => controller.abort(), runMs * VERIFYING_SHARE)
  const forget = onAbort(run, () => controller.abort())
  return {
    signal: controller.signal,
    release() {
      clearTimeout(timer)
      forget()
    },
  }
}

/** Records the result of the verified list's refresh in the run. `now` is epoch milliseconds. */
export function recordList(
  run: ControllerRun,
  list: ListResult,
  { replacements }: ClusterConfig,
  now: number,
): void {
  const { status, entries, until, isBound, functions, warnings, errors } = list
  run.warnings.push(
    ...[...warnings, ...describeEntries(list, { isForLog: true })].map(
      (each) => `replacements: ${each}`,
    ),
  )
  run.errors.push(...errors.map((each) => `replacements: ${each}`))
  if (functions !== undefined) run.functions ??= functions
  if (entries === undefined) return
  // A list that is empty after a refresh has no entry to expire, so it reports the full
  // `validHours`.
  const isCurrent = status === 'refreshed' || status === 'partial'
  const ofEmpty = isCurrent ? (replacements?.validHours ?? 0) * HOUR_MS : 0
  const leftMs = until === undefined ? ofEmpty : Date.parse(until) - now
  const secondsLeft = isBound === false ? 0 : Math.max(0, Math.floor(leftMs / 1000))
  run.replacements = { entries, secondsLeft }
}
