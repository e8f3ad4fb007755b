/** Every cache gets the request's signal already, so the signal can tell it of a ping. */
const leads = new WeakMap<AbortSignal, number>()

/**
 * Marks the signal of a ping. With it, the caches of keys, logins and secrets also read what becomes
 * due within `leadMs`, and do not remember a failure. `withTimeout` passes the mark on.
 */
export function readAhead(signal: AbortSignal, leadMs: number): AbortSignal {
  if (leadMs > 0) leads.set(signal, leadMs)
  return signal
}

/** Returns how far ahead this request reads, in milliseconds. It is 0 for a review. */
export function getLeadMs(signal: AbortSignal): number {
  return leads.get(signal) ?? 0
}
