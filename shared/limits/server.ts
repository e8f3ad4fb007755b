import { SINK_TIMEOUT_MS } from './events.ts'
import { MAX_TIMEOUT_SECONDS } from './review.ts'
import { MIB } from './units.ts'

/**
 * The part of a process's heap that reviews under way may take. The rest is for caches, policies,
 * registry responses and garbage.
 */
export const REVIEW_HEAP_SHARE = 1 / 4

/** How long it then waits, seconds: the longest review, and one delivery of its events. */
export const DEFAULT_SHUTDOWN_TIMEOUT_SECONDS = MAX_TIMEOUT_SECONDS + SINK_TIMEOUT_MS / 1000

/** A worker that outlives the shutdown's bounds by this much is killed, milliseconds. */
export const WORKER_KILL_MS = 2000

/** The wait before a dead worker is replaced, milliseconds. It doubles up to the second value. */
export const WORKER_RESTART_MS = 250
export const MAX_WORKER_RESTART_MS = 30_000

/** Log text that waits for a slow reader, characters. Later lines are dropped and counted. */
export const MAX_LOG_BACKLOG_CHARS = 16 * MIB
