import { MIB } from './units.ts'

/** A signed policy bundle as it is stored, bytes: some four hundred policies; reading that many takes a second, and an isolate holds it twice meanwhile. */
export const MAX_POLICY_BUNDLE_BYTES = 4 * MIB

/** Fetching and checking a policy bundle, milliseconds: nobody waits for it but a function that has just started. */
export const POLICY_BUNDLE_TIMEOUT_MS = 5000

/** How long reviews of a function that has just started wait for its first policy bundle, milliseconds, and a third of their own time at most. */
export const POLICY_BUNDLE_WAIT_MS = 2000

/**
 * Concurrent fetches of the first policy bundle: anyone can send requests, and each fetch may hold
 * a whole bundle.
 */
export const MAX_POLICY_BUNDLE_REFRESHES = 4

/**
 * How often a request checks whether another one's fetch has brought the policies, milliseconds.
 */
export const POLICY_BUNDLE_POLL_MS = 25

/** Pause after a failed refresh, milliseconds, unless the refresh interval is shorter. */
export const POLICY_BUNDLE_RETRY_MS = 10_000
