/**
 * The burst of checks with outside calls that one cluster and phase may make. It is more than one
 * run of `status` sends.
 */
export const CHECK_BURST = 30

/** After the burst, one such check is allowed in each interval of this many milliseconds. */
export const CHECK_INTERVAL_MS = 2000

/**
 * For each cluster and phase, the time at which its whole burst is available again, epoch
 * milliseconds.
 */
export type CheckDebts = Map<string, number>

/**
 * Counts a check against the limit. Returns false, without counting it, if it exceeds the limit.
 */
export function tryCountCheck(debts: CheckDebts, key: string, now: number): boolean {
  const paidAt = Math.max(debts.get(key) ?? now, now) + CHECK_INTERVAL_MS
  if (paidAt - now > CHECK_BURST * CHECK_INTERVAL_MS) return false
  debts.set(key, paidAt)
  return true
}
