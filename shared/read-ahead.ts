/** The lead time of each ping. The key is its signal, which every cache already receives. */
const leads = new WeakMap<AbortSignal, number>()

/**
 * Marks a signal as that of a ping. The caches of keys, logins and secrets then also reload entries
 * that expire within `leadMs`, and do not cache failures. `withTimeout` passes the mark on.
 */
export function readAhead(signal: AbortSignal, leadMs: number): AbortSignal {
  if (leadMs > 0) leads.set(signal, leadMs)
  return signal
}

/** Returns how far ahead this request reads, in milliseconds. It is 0 for a review. */
export function getLeadMs(signal: AbortSignal): number {
  return leads.get(signal) ?? 0
}
