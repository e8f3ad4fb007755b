import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { MAX_QUEUED_EVENTS, SINK_TIMEOUT_MS } from '#shared/limits/events.ts'
import { MAX_TRIES } from '#shared/limits/registry.ts'
import type { LogPort } from '#shared/ports.ts'
import { withTimeout } from '#shared/timeout.ts'
import { DeliveryError, type Sink } from './delivery.ts'

/** The pause after a failed delivery, milliseconds, so that the next request does not wait too. */
export const SINK_PAUSE_MS = 10_000

export interface QueueOptions {
  /** Epoch milliseconds. */
  now: () => number
  log: LogPort
  /** The timeout of one delivery. */
  timeoutMs?: number
}

interface Waiting<Event> {
  event: Event
  tries: number
}

/**
 * The queue for one sink. One delivery is in flight at a time and batches the events that have
 * accumulated. Failed events are retried once, later. After that, or when the queue is full, events
 * are dropped, counted and logged.
 */
export class SinkQueue<Event = PolicyEvent> {
  readonly #sink: Sink<Event>
  readonly #options: QueueOptions
  #waiting: Waiting<Event>[] = []
  #dropped = 0
  #pausedUntil = 0
  /** Blocks other deliveries until then. It expires because a platform may kill one silently. */
  #busyUntil = 0
  /** Ends the flush that waits for the deliveries of an earlier one. */
  #release: (() => void) | undefined

  constructor(sink: Sink<Event>, options: QueueOptions) {
    this.#sink = sink
    this.#options = options
  }

  add(events: readonly Event[]): void {
    this.#waiting.push(...events.map((event) => ({ event, tries: 0 })))
    this.#drop(this.#waiting.length - MAX_QUEUED_EVENTS)
  }

  /**
   * Sends queued events, unless the sink is backing off. If an earlier flush is sending, this one
   * waits for it, because Lambda freezes the work that no review waits for. Never rejects.
   */
  async flush(): Promise<void> {
    const { now } = this.#options
    const busyMs = this.#busyUntil - now()
    if (busyMs > 0) return this.#waitForEarlier(busyMs)
    while (this.#waiting.length > 0 && now() >= this.#pausedUntil) {
      this.#busyUntil = now() + this.#timeoutMs + 1000
      if (!(await this.#sendNext())) break
    }
    this.#busyUntil = 0
    this.#release?.()
  }

  /** A last try, even during a pause. What is left after it is logged as dropped. Never rejects. */
  async end(): Promise<void> {
    this.#pausedUntil = 0
    await this.flush()
    this.#drop(this.#waiting.length)
    if (this.#dropped > 0) this.#report('the server is shutting down')
  }

  get #timeoutMs(): number {
    return this.#options.timeoutMs ?? SINK_TIMEOUT_MS
  }

  /** Only the newest flush waits, so that finished reviews do not pile up behind a slow sink. */
  async #waitForEarlier(ms: number): Promise<void> {
    this.#release?.()
    const released = new Promise<void>((resolve) => {
      this.#release = resolve
    })
    const { signal } = new AbortController()
    // The earlier flush reports its own timeout.
    await withTimeout(signal, ms, this.#sink.name, () => released).catch(() => undefined)
  }

  async #sendNext(): Promise<boolean> {
    const { now } = this.#options
    const expiresAt = this.#busyUntil
    const batch = this.#waiting.splice(0, this.#sink.maxEvents)
    const events = batch.map(({ event }) => event)
    try {
      const signal = new AbortController().signal
      await withTimeout(signal, this.#timeoutMs, this.#sink.name, (own) =>
        this.#sink.send(events, own),
      )
      if (this.#dropped > 0) this.#report('recovered')
      return true
    } catch (thrown) {
      this.#failed(batch, thrown)
      // A delivery outlasts its timeout only if we were frozen, which is no fault of the sink.
      if (now() < expiresAt) this.#pausedUntil = now() + SINK_PAUSE_MS
      return false
    }
  }

  #failed(batch: readonly Waiting<Event>[], thrown: unknown): void {
    const { reason, isTransient, refused } = describe(thrown)
    const again = batch.filter(({ event, tries }) => {
      return isTransient && tries + 1 < MAX_TRIES && (refused?.includes(event) ?? true)
    })
    this.#dropped += (refused ?? batch).length - again.length
    this.#waiting.unshift(...again.map(({ event, tries }) => ({ event, tries: tries + 1 })))
    this.#drop(this.#waiting.length - MAX_QUEUED_EVENTS)
    this.#report(reason)
  }

  /** Drops the oldest events, since recent ones are more useful. */
  #drop(count: number): void {
    if (count <= 0) return
    this.#waiting.splice(0, count)
    this.#dropped += count
  }

  #report(reason: string): void {
    const { name } = this.#sink
    const dropped = this.#dropped
    this.#dropped = 0
    const waiting = this.#waiting.length
    this.#options.log({ level: 'warn', event: 'sink', sink: name, reason, waiting, dropped })
  }
}

/** Describes a failure in our own words, because a platform error may quote a header. */
function describe(thrown: unknown): {
  reason: string
  isTransient: boolean
  refused?: readonly unknown[] | undefined
} {
  if (thrown instanceof DeliveryError) {
    return { reason: thrown.message, isTransient: thrown.isTransient, refused: thrown.refused }
  }
  if (!(thrown instanceof AdmissionError)) {
    const { cause } = Object(thrown) as { cause?: Error }
    return { reason: cause?.name === 'ProxyError' ? cause.message : 'no answer', isTransient: true }
  }
  const { code, message } = toAdmissionError(thrown, '')
  return { reason: message, isTransient: code !== 'CONFIG_INVALID' }
}
