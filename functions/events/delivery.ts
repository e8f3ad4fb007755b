import type { PolicyEvent } from '#shared/events/event.ts'

/** A failed delivery. The message is our own, as a sink's or platform's could quote a header. */
export class DeliveryError extends Error {
  /** True when the same delivery may succeed later. */
  readonly isTransient: boolean
  /** After a partial delivery, the events that were not accepted. */
  readonly refused: readonly unknown[] | undefined

  constructor(message: string, isTransient: boolean, refused?: readonly unknown[]) {
    super(message)
    this.isTransient = isTransient
    this.refused = refused
  }
}

/** A delivery that the sink has not answered. */
export class NoAnswerError extends DeliveryError {
  constructor(message: string, refused?: readonly unknown[]) {
    super(message, true, refused)
  }
}

/**
 * A destination for batches of events. `send` throws DeliveryError, or an AdmissionError if the
 * sink is misconfigured.
 */
export interface Sink<Event = PolicyEvent> {
  /** For the log: no path and no query. */
  name: string
  /** The maximum number of events per delivery. */
  maxEvents: number
  send(events: readonly Event[], signal: AbortSignal): Promise<void>
}

/** Throws DeliveryError unless the status is 2xx. A redirect fails: its target is not trusted. */
export function requireSuccess(status: number): void {
  if (status >= 200 && status < 300) return
  throw new DeliveryError(`answered ${status}`, status === 408 || status === 429 || status >= 500)
}
