import { refuseInterrupted } from '#cli/common/errors.ts'
import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { once } from '#shared/lazy.ts'
import { wait } from '#shared/timeout.ts'
import type { Job } from '../job.ts'
import type { NewVersion } from '../rollout.ts'

/** Returns after the time that a version's new rights need, if one of these errors may be due to them. */
export type WaitForRights = (results: readonly CheckResult[]) => Promise<void>

/** The function that it returns waits only the first time. */
export function createWaitForRights({ io }: Job, { settleMs = 0 }: NewVersion): WaitForRights {
  const pause = once(() => wait(settleMs, io.signal).catch(() => undefined))
  return async (results) => {
    if (results.some(mayLackRight)) await pause()
    refuseInterrupted(io.signal)
  }
}

/** No right of a role decides whether a variable is set, or what a registry outside AWS answers. */
function mayLackRight({ code, host }: CheckResult): boolean {
  if (code === undefined || code === 'CONFIG_INVALID') return false
  const isOutsideAws = host !== undefined && !/\.(amazonaws\.com(\.cn)?|aws)$/.test(host)
  return !(code.startsWith('REGISTRY_') && isOutsideAws)
}
