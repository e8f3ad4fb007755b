import { getFetch, type Platform } from '#functions/adapters/ports.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { FetchPort } from '#shared/ports.ts'
import { onAbort } from '#shared/timeout.ts'
import { Pauses } from '#shared/tools/fleet/audit/pauses.ts'
import { OutOfRequests } from '#shared/tools/fleet/verified-list/late.ts'
import { describeEntries, type ListResult } from '#shared/tools/fleet/verified-list/result.ts'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import type { ControllerRun } from './run-record.ts'

/**
 * The share of a run's time that a refresh may spend verifying. The rest is kept for asking the
 * functions and writing the list.
 */
const VERIFYING_SHARE = 0.8

/** What a run may spend on verifying images. */
export interface Allowance {
  signal: AbortSignal
  pauses: Pauses
  /** The platform for verifying, whose requests count against the allowance. */
  platform: Platform
}

/**
 * Returns the allowance of a run with a verified list, which ends early enough to write the list,
 * and that of any other run. `release` must be called when the run is over.
 */
export function limitVerifying(run: AbortSignal, runMs: number, platform: Platform) {
  const { now = Date.now, wait, maxVerifyingRequests } = platform
  const controller = new AbortController()
  const timer = setTimeout(() => controller.abort(), runMs * VERIFYING_SHARE)
  const forget = onAbort(run, () => controller.abort())
  // Waits end early in any run, because an audit that is cut off reports nothing.
  const endsAt = now() + runMs * VERIFYING_SHARE
  const pauses = new Pauses({ now, wait, endsAt, signal: controller.signal })
  let requests = 0
  const fetch: FetchPort = (url, init) => {
    if (++requests === maxVerifyingRequests) controller.abort(new OutOfRequests(requests))
    return getFetch(platform)(url, init)
  }
  const counting = maxVerifyingRequests === undefined ? platform : { ...platform, fetch }
  return {
    early: { signal: controller.signal, pauses, platform: counting } satisfies Allowance,
    whole: { signal: run, pauses, platform } satisfies Allowance,
    release() {
      controller.abort()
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
