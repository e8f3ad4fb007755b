import type { EventsConfig, SinkConfig } from '#functions/deployment/config.ts'
import type { ConfigDocument } from './schema/root.ts'

type Entry = ConfigDocument['events']['sinks'][number]

export function toEvents(events: ConfigDocument['events']): EventsConfig {
  return { ...events, sinks: events.sinks.map(toSink) }
}

function toSink({ url = '', bus = '', region, source, format, headers, kind }: Entry): SinkConfig {
  if (kind === 'http') {
    return { kind, url, format: format ?? 'ndjson', headers: headers ?? [] }
  }
  return { kind, bus, ...(region !== undefined && { region }), source: source ?? 'countersign' }
}
