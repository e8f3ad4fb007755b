import { MIB } from './units.ts'

/** A signed policy bundle as it is stored, bytes: some four hundred policies; reading that many takes a second, and an isolate holds it twice meanwhile. */
export const MAX_POLICY_BUNDLE_BYTES = 4 * MIB

/** Values in it: an expression of fifty characters has about two hundred. */
export const MAX_POLICY_BUNDLE_VALUES = 1_000_000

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

/**
 * Shortest interval between refreshes of a policy bundle, milliseconds: every isolate refreshes on
 * its own.
 */
export const MIN_POLICY_BUNDLE_REFRESH_MS = 10_000

/** Pause after a failed refresh, milliseconds, unless the refresh interval is shorter. */
export const POLICY_BUNDLE_RETRY_MS = 10_000

/**
 * Pause before a worker of a server tries again to verify the server's policy bundle, milliseconds.
 * It denies meanwhile, and each try may call a key service.
 */
export const SHARED_BUNDLE_RETRY_MS = 1000

/** Largest `policyBundle.maxAgeSeconds`, in milliseconds: thirty days. */
export const MAX_POLICY_BUNDLE_AGE_MS = 2_592_000_000

/** Clock difference between whoever signs a policy bundle and a function, milliseconds. */
export const POLICY_BUNDLE_SKEW_MS = 300_000

/** An ETag that is sent back, characters: stores use a hash. */
export const MAX_ETAG_CHARS = 256
