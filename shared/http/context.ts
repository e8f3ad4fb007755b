import type { CallName } from '../errors.ts'
import type { MemoryPort } from '../ports.ts'

/** Per-review state shared by outbound calls: cancellation, concurrency limit and accounting. */
export interface CallContext {
  signal: AbortSignal
  /** Runs the call when a connection is free. */
  limit<T>(run: () => Promise<T>): Promise<T>
  /** Called before each HTTP request. */
  onRequest(): void
  /** Called for every body chunk; throws when the review's budget is spent. */
  onBytes(count: number): void
  /** Absent where reviews share no memory limit, as on the command line. */
  memory?: MemoryPort | undefined
  /** Fails calls to unresponsive repositories at once. Without it every call waits for its timeout. */
  breaker?: CircuitBreaker
  /** Tries of a call, the first included, unless the fetch has a number of its own. */
  tries?: number | undefined
  /** Added to the timeout of a call whose body is known to be large, milliseconds. */
  extraMs?: number
}

/** The context of a call that counts against no review's limits. */
export function withoutLimits(signal: AbortSignal): CallContext {
  return { signal, limit: (run) => run(), onRequest() {}, onBytes() {} }
}

/** Whom a call asks, and about what. */
export interface BreakerTarget {
  /** The host of a registry, or the host and path of a token service. It has no space. */
  service: string
  repository: string
  /** An address of the service that it answers without looking at any repository. */
  pingUrl: URL
}

/** A call under the circuit breaker. */
export interface BreakerCall<T> {
  target: BreakerTarget
  name: CallName
  run(): Promise<T>
  /** Asks `pingUrl`, and throws if there is no answer. */
  ping(): Promise<void>
  signal?: AbortSignal
}

/** One request's view of the circuit breaker. */
export interface CircuitBreaker {
  /** Milliseconds waited, by name: what timed out here or is known to be unresponsive. */
  readonly targets: ReadonlyMap<string, number>
  /** Records that a call was answered, with any status. */
  heard(target: BreakerTarget): void
  /**
   * Runs a call and records a timeout. Throws the code of its name at once if its repository or
   * service is known to be unresponsive. A call that ends because its review is answered records
   * nothing.
   */
  guard<T>(call: BreakerCall<T>): Promise<T>
}
