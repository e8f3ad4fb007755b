import { SINK_TIMEOUT_MS } from './events.ts'
import { MAX_TIMEOUT_SECONDS } from './review.ts'
import { MIB } from './units.ts'

/** Processes of one server: more than any machine has cores for, and less than a mistyped port. */
export const MAX_WORKERS = 256

/**
 * The part of a process's heap that reviews under way may take. The rest is for caches, policies,
 * registries' answers and garbage.
 */
export const REVIEW_HEAP_SHARE = 1 / 4

/** How long a stopping server goes on answering, seconds: load balancers have to notice first. */
export const DEFAULT_SHUTDOWN_DELAY_SECONDS = 5

/** How long it then waits, seconds: the longest review, and one delivery of its events. */
export const DEFAULT_SHUTDOWN_TIMEOUT_SECONDS = MAX_TIMEOUT_SECONDS + SINK_TIMEOUT_MS / 1000

/** The most that either may be, seconds: a larger number was meant as milliseconds. */
export const MAX_SHUTDOWN_SECONDS = 600

/** A worker that outlives the shutdown's bounds by this much is killed, milliseconds. */
export const WORKER_KILL_MS = 2000

/** The wait before a dead worker is replaced, milliseconds. It doubles up to the second value. */
export const WORKER_RESTART_MS = 250
export const MAX_WORKER_RESTART_MS = 30_000

/** A worker that lived this long starts the doubling afresh, milliseconds. */
export const WORKER_HEALTHY_MS = 60_000

/** How long a scrape waits for a busy worker before it takes its last figures, milliseconds. */
export const WORKER_METRICS_MS = 1000

/** How often TLS files are read, milliseconds. A change counts once two readings agree. */
export const TLS_POLL_MS = 500

/** How often a server looks whether its policy bundle is due, milliseconds. */
export const BUNDLE_TICK_MS = 1000

/** Log text that waits for a slow reader, characters. Later lines are dropped and counted. */
export const MAX_LOG_BACKLOG_CHARS = 16 * MIB
