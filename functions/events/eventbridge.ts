import type { Platform } from '#functions/adapters/ports.ts'
import { utf8 } from '#shared/bytes.ts'
import type { EventBridgeSinkConfig } from '#shared/deployment/config.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { EVENTBRIDGE_MAX_BYTES, EVENTBRIDGE_MAX_ENTRIES } from '#shared/limits/events.ts'
import { DeliveryError, NoAnswerError, type Sink } from './delivery.ts'

export interface EventBridgeOptions {
  platform: Pick<Platform, 'env' | 'fetch'>
  /** The default region, before that of the environment. A bus ARN overrides it. */
  region: string | undefined
}

interface Entry {
  Time: Date
  Source: string
  DetailType: string
  Detail: string
  EventBusName: string
}

/** A Sink that puts events on a bus of EventBridge (needs `events:PutEvents`). */
export function createEventBridgeSink(
  { bus, source, region: named }: EventBridgeSinkConfig,
  maxEvents: number,
  { platform, region: own }: EventBridgeOptions,
): Sink {
  const region = named ?? /^arn:[^:]+:events:([^:]+):/.exec(bus)?.[1] ?? own
  const entryOf = (event: PolicyEvent): Entry => ({
    Time: new Date(Math.floor(Date.parse(event.time) / 1000) * 1000),
    Source: source,
    DetailType: `Image policy ${event.status}`,
    Detail: JSON.stringify(event),
    EventBusName: bus,
  })
  const put = async (entries: Entry[], signal: AbortSignal) => {
    const { putEvents } = await import('./eventbridge-client.ts')
    return putEvents(platform, { bus, region }, entries, signal)
  }
  return {
    name: `eventbridge ${bus.slice(bus.lastIndexOf('/') + 1)}`,
    maxEvents: Math.min(maxEvents, EVENTBRIDGE_MAX_ENTRIES),
    async send(events, signal) {
      const entries = events.map(entryOf)
      for (const part of splitBySize(entries)) {
        const refused = await put(
          part.map(({ entry }) => entry),
          signal,
        ).catch((thrown: unknown) => {
          if (!(thrown instanceof DeliveryError)) throw thrown
          // The parts before this one were taken, and must not be sent again.
          const rest = events.slice(part[0]?.index)
          if (thrown instanceof NoAnswerError) throw new NoAnswerError(thrown.message, rest)
          throw new DeliveryError(thrown.message, thrown.isTransient, rest)
        })
        const left = events.slice((part.at(-1)?.index ?? 0) + 1)
        const again = part
          .filter((_, at) => refused.has(at))
          .flatMap(({ index }) => events[index] ?? [])
        if (again.length > 0) {
          throw new DeliveryError(
            `accepted ${part.length - again.length} of ${part.length}`,
            true,
            [...again, ...left],
          )
        }
      }
    },
  }
}

/**
 * Splits entries into batches within the size limit. An oversized entry is sent alone, and fails.
 */
function splitBySize(entries: readonly Entry[]): { entry: Entry; index: number }[][] {
  const parts: { entry: Entry; index: number }[][] = []
  let room = 0
  for (const [index, entry] of entries.entries()) {
    const { Detail, DetailType, Source } = entry
    // EventBridge counts 14 bytes for a time.
    const size = 14 + utf8(Detail).length + DetailType.length + Source.length
    if (parts.length === 0 || size > room) {
      parts.push([])
      room = EVENTBRIDGE_MAX_BYTES
    }
    parts.at(-1)?.push({ entry, index })
    room -= size
  }
  return parts
}
