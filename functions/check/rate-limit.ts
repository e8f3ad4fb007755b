/** Checks that may call outside at once, for one cluster and phase: more than one `status` sends. */
export const CHECK_BURST = 30

/** After those, one check may call outside in this time, milliseconds. */
export const CHECK_INTERVAL_MS = 2000

/** By key, the time at which all earlier checks are paid for, epoch milliseconds. */
export type CheckDebts = Map<string, number>

/** Counts a check. False if it is one too many, and then it does not count. */
export function tryCountCheck(debts: CheckDebts, key: string, now: number): boolean {
  const paidAt = Math.max(debts.get(key) ?? now, now) + CHECK_INTERVAL_MS
  if (paidAt - now > CHECK_BURST * CHECK_INTERVAL_MS) return false
  debts.set(key, paidAt)
  return true
}
