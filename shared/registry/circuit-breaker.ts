import { Cache } from '../cache.ts'
import { AdmissionError } from '../errors.ts'
import type { BreakerCall, BreakerTarget, CircuitBreaker } from '../http/context.ts'
import {
  BREAKER_OPEN_MS,
  REGISTRY_CALL_TIMEOUT_MS,
  UNRESPONSIVE_AFTER_MS,
} from '../limits/registry.ts'
import { isCancelled } from '../timeout.ts'

/** An unresponsive `SERVICE` or `SERVICE REPOSITORY`, and how long a call waited for it. */
export type UnresponsiveTarget = readonly [name: string, waitedMs: number]

/** The requesting cluster, and what timed out in an earlier webhook of the request. */
export interface Requester {
  cluster: string
  silent: readonly UnresponsiveTarget[]
  /** The request's time budget. */
  timeMs: number | undefined
}

/** State shared by an instance's requests. Keys start with the cluster, except in `answers`. */
interface BreakerState {
  now: () => number
  /** Milliseconds waited for what is cut off. */
  silent: Cache<number>
  /** Milliseconds waited for a repository, by its service, if that has answered nothing since. */
  suspects: Cache<number>
  /** The sequence number of the last answer, by name. */
  answers: Cache<number>
  sequence: number
}

/**
 * A circuit breaker per cluster. It cuts a repository off for a few seconds when a call fails after
 * a long wait in which no other call about it was answered. Otherwise the cluster's next webhook
 * would wait too, and have no time left to report why. Only a real wait opens it, so steady traffic
 * cannot hold it open.
 *
 * One such wait does not tell a hanging repository from a registry that is down. So the next call
 * about another repository pings the service first, which is cut off as a whole if that fails too.
 */
export function createCircuitBreakers(now: () => number): (requester: Requester) => CircuitBreaker {
  const state: BreakerState = {
    now,
    silent: new Cache(),
    suspects: new Cache(),
    answers: new Cache(),
    sequence: 0,
  }
  return (requester) => new RequestCircuitBreaker(state, requester)
}

class RequestCircuitBreaker implements CircuitBreaker {
  readonly targets: Map<string, number>
  readonly #state: BreakerState
  readonly #cluster: string
  readonly #reported: readonly UnresponsiveTarget[]
  /** Shorter waits of others do not count for this request. */
  readonly #enoughMs: number
  readonly #pings = new Map<string, Promise<void>>()

  constructor(state: BreakerState, { cluster, silent, timeMs }: Requester) {
    this.#state = state
    this.#cluster = cluster
    // A request with a much longer timeout tries anyway: a webhook with a short one must not mark a
    // slow registry as down for all.
    this.#enoughMs =
      Math.min(timeMs ?? REGISTRY_CALL_TIMEOUT_MS, REGISTRY_CALL_TIMEOUT_MS) - UNRESPONSIVE_AFTER_MS
    this.#reported = silent.filter(([, waitedMs]) => waitedMs >= this.#enoughMs)
    this.targets = new Map(this.#reported)
  }

  heard(target: BreakerTarget): void {
    const state = this.#state
    state.suspects.delete(this.#keyOf(target.service))
    for (const name of [target.service, nameOf(target)]) {
      state.answers.set(name, ++state.sequence, Number.POSITIVE_INFINITY)
      state.silent.delete(this.#keyOf(name))
    }
  }

  async guard<T>(call: BreakerCall<T>): Promise<T> {
    const { target, signal } = call
    const { now, suspects } = this.#state
    this.#assertNotCutOff(call)
    const pinging = this.#pingIfSuspect(call)
    if (pinging !== undefined) {
      await pinging
      this.#assertNotCutOff(call)
    }
    const [since, sequence] = [now(), this.#state.sequence]
    try {
      return await call.run()
    } catch (thrown) {
      const waitedMs = Math.floor(now() - since)
      if (waitedMs < UNRESPONSIVE_AFTER_MS || (signal && isCancelled(signal))) throw thrown
      if (!this.#isHeardSince(nameOf(target), sequence)) this.#cutOff(nameOf(target), waitedMs)
      if (!this.#isHeardSince(target.service, sequence)) {
        this.#remember(suspects, target.service, waitedMs)
      }
      throw thrown
    }
  }

  #assertNotCutOff({ target, name: call }: BreakerCall<unknown>): void {
    for (const name of [target.service, nameOf(target)]) {
      const waitedMs = this.#recall(this.#state.silent, name)
      if (waitedMs !== undefined) this.targets.set(name, waitedMs)
      if (this.targets.has(name)) {
        const detail = 'not tried, because of a recent timeout'
        throw AdmissionError.about(call, call.code, detail, { host: call.host, reason: 'skipped' })
      }
    }
  }

  /** Pings at most once for each request and service, and cuts the service off if that fails. */
  #pingIfSuspect({ target: { service }, ping, signal }: BreakerCall<unknown>) {
    const { suspects, answers, sequence } = this.#state
    const waitedMs =
      this.#recall(suspects, service) ??
      this.#reported.find(([name]) => name.startsWith(`${service} `))?.[1]
    if (waitedMs === undefined) return undefined
    const pinging =
      this.#pings.get(service) ??
      ping().then(
        () => {
          suspects.delete(this.#keyOf(service))
          answers.set(service, ++this.#state.sequence, Number.POSITIVE_INFINITY)
        },
        () => {
          if (!signal?.aborted && !this.#isHeardSince(service, sequence)) {
            this.#cutOff(service, waitedMs)
          }
        },
      )
    this.#pings.set(service, pinging)
    return pinging
  }

  #isHeardSince(name: string, sequence: number): boolean {
    return (this.#state.answers.get(name, this.#state.now()) ?? 0) > sequence
  }

  #cutOff(name: string, waitedMs: number): void {
    this.targets.set(name, this.#remember(this.#state.silent, name, waitedMs))
  }

  /** Keeps the longest wait: a review that first waited for another's call has waited less in its own. */
  #remember(waits: Cache<number>, name: string, waitedMs: number): number {
    const [key, now] = [this.#keyOf(name), this.#state.now()]
    const longestMs = Math.max(waitedMs, waits.get(key, now) ?? 0)
    waits.set(key, longestMs, now + BREAKER_OPEN_MS)
    return longestMs
  }

  #recall(waits: Cache<number>, name: string): number | undefined {
    const waitedMs = waits.get(this.#keyOf(name), this.#state.now())
    return waitedMs !== undefined && waitedMs >= this.#enoughMs ? waitedMs : undefined
  }

  #keyOf(name: string): string {
    return `${this.#cluster} ${name}`
  }
}

function nameOf({ service, repository }: BreakerTarget): string {
  return `${service} ${repository}`
}
