import type { ClusterConfig } from '#shared/deployment/config.ts'
import { onAbort } from '#shared/timeout.ts'
import { describeEntries, type ListResult } from '#shared/tools/fleet/replacements/result.ts'
import { HOUR_MS } from '#shared/tools/fleet/replacements/role.ts'
import type { ControllerRun } from './run-record.ts'

/** The part of a run's time in which a refresh may verify. The rest is for writing its removals. */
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

/** Adds what came of the list to the run. `now` is epoch milliseconds. */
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
  // A list that is rightly empty does not run out.
  const isCurrent = status === 'refreshed' || status === 'partial'
  const ofEmpty = isCurrent ? (replacements?.validHours ?? 0) * HOUR_MS : 0
  const leftMs = until === undefined ? ofEmpty : Date.parse(until) - now
  const secondsLeft = isBound === false ? 0 : Math.max(0, Math.floor(leftMs / 1000))
  run.replacements = { entries, secondsLeft }
}
