/** A verified fact in an instance's memory, milliseconds. */
export const FACT_TTL_MS = 300_000

/** A rejected one, milliseconds: a missing signature may be pushed a moment later. */
export const REJECTION_TTL_MS = 10_000

/** Entries of one instance's cache. */
export const MAX_CACHE_ENTRIES = 2000

/** The digest that a tag is pinned to, milliseconds: the Pods of one rollout arrive within it. */
export const TAG_TTL_MS = 10_000
