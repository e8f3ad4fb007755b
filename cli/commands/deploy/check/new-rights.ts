import { refuseInterrupted } from '#cli/common/errors.ts'
import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { once } from '#shared/lazy.ts'
import { wait } from '#shared/timeout.ts'
import type { Job } from '../job.ts'
import type { NewVersion } from '../rollout.ts'

/**
 * Waits for a version's new permissions to take effect, if one of these errors may be caused by a
 * missing permission.
 */
export type WaitForRights = (results: readonly CheckResult[]) => Promise<void>

/** The function that it returns waits only the first time. */
export function createWaitForRights({ io }: Job, { settleMs = 0 }: NewVersion): WaitForRights {
  const pause = once(() => wait(settleMs, io.signal).catch(() => undefined))
  return async (results) => {
    if (results.some(mayLackRight)) await pause()
    refuseInterrupted(io.signal)
  }
}

/**
 * True if a missing IAM permission could have caused the error. It cannot cause an unset variable,
 * or an error of a registry outside AWS.
 */
function mayLackRight({ code, host }: CheckResult): boolean {
  if (code === undefined || code === 'CONFIG_INVALID') return false
  const isOutsideAws = host !== undefined && !/\.(amazonaws\.com(\.cn)?|aws)$/.test(host)
  return !(code.startsWith('REGISTRY_') && isOutsideAws)
}
