import { logError } from '#functions/adapters/log.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { policyEvents, type Reviewed } from '#shared/events/from-review.ts'
import type { SinkSet } from './sinks.ts'

/**
 * Registers work that continues after the response is ready. The runtime may wait at most `leftMs`
 * for it. `runWorker` never rejects.
 */
export type WaitUntil = (work: Promise<void>, leftMs: number) => void

/** Emits the events of a completed review. Never throws and never affects the response. */
export type EmitEvents = (reviewed: Reviewed, leftMs: number, after?: WaitUntil) => void

/** The event emitter for a config, or undefined if events are disabled. Sinks load on first use. */
export function createEvents(config: Config, platform: Platform): EmitEvents | undefined {
  const { events } = config
  if (events === undefined || !(events.log || events.sinks.length > 0)) return undefined
  const { log } = platform
  const { include, phases } = events
  const sinks = events.sinks.length > 0 ? new LazySinks(config, platform) : undefined
  return (reviewed, leftMs, after) => {
    if (phases?.includes(reviewed.phase) === false) return
    try {
      const emitted = policyEvents(reviewed, (status) => include?.includes(status) ?? true)
      if (events.log) for (const event of emitted) log({ level: getLevel(event), ...event })
      if (sinks === undefined || emitted.length === 0) return
      const work = sinks.deliver(emitted, reviewed.request)
      after?.(work, leftMs)
    } catch (thrown) {
      logError(log, thrown, 'emitting events')
    }
  }
}

function getLevel({ status }: PolicyEvent): 'info' | 'warn' {
  return status === 'pass' || status === 'skip' ? 'info' : 'warn'
}

/** The sinks of one instance, imported lazily so that functions without sinks never load them. */
class LazySinks {
  readonly #config: Config
  readonly #platform: Platform
  #set: SinkSet | undefined

  constructor(config: Config, platform: Platform) {
    this.#config = config
    this.#platform = platform
  }

  /** Queues events and sends what is queued. Never rejects. */
  async deliver(events: readonly PolicyEvent[], request: Reviewed['request']): Promise<void> {
    try {
      const { createSinks } = await import('./sinks.ts')
      this.#set ??= createSinks(this.#config, this.#platform)
      await this.#set.deliver(events, request)
    } catch (thrown) {
      logError(this.#platform.log, thrown, 'emitting events')
    }
  }
}
