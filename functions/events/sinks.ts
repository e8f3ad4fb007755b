import { fetchFrom, type Platform } from '#functions/adapters/ports.ts'
import type { Config, SinkConfig } from '#functions/deployment/config.ts'
import { DEFAULT_EVENT_BATCH } from '#shared/limits/events.ts'
import type { PolicyEvent } from '#shared/reports/event.ts'
import type { Sink } from './delivery.ts'
import { eventBridgeSink } from './eventbridge.ts'
import { httpSink } from './http.ts'
import { SinkQueue } from './queue.ts'

export interface SinkSet {
  /** Queues the events for every sink and flushes the queues. Never rejects. */
  deliver(events: readonly PolicyEvent[]): Promise<void>
}

export function createSinks(config: Config, platform: Platform): SinkSet {
  const { events } = config
  const { now = Date.now, log } = platform
  const sinks = (events?.sinks ?? []).map((sink) => sinkOf(sink, config, platform))
  const queues = sinks.map((sink) => new SinkQueue(sink, { now, log }))
  platform.beforeEnd?.(() => Promise.all(queues.map((queue) => queue.end())))
  return {
    async deliver(emitted) {
      for (const queue of queues) queue.add(emitted)
      await Promise.all(queues.map((queue) => queue.flush()))
    },
  }
}

function sinkOf(sink: SinkConfig, { kms, events }: Config, platform: Platform): Sink {
  const maxEvents = events?.batch ?? DEFAULT_EVENT_BATCH
  return sink.kind === 'http'
    ? httpSink(sink, maxEvents, { fetch: fetchFrom(platform), env: platform.env })
    : eventBridgeSink(sink, maxEvents, { platform, region: kms?.region })
}
