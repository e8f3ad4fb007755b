import type { EventsConfig, SinkConfig } from '#functions/deployment/config.ts'
import type { Fault } from '#shared/errors.ts'
import type { ConfigDocument } from './schema/root.ts'

type Entry = ConfigDocument['events']['sinks'][number]

/** Converts the validated `events` section. */
export function toEvents(events: ConfigDocument['events']): EventsConfig {
  return { ...events, sinks: events.sinks.map(toSink) }
}

function toSink({ url = '', bus = '', region, source, format, headers, kind }: Entry): SinkConfig {
  if (kind === 'http') {
    return { kind, url, format: format ?? 'ndjson', headers: headers ?? [] }
  }
  return { kind, bus, ...(region !== undefined && { region }), source: source ?? 'countersign' }
}

/** The fields of each sink kind, besides `kind`. The first is required. */
const FIELDS: Readonly<Record<SinkConfig['kind'], readonly string[]>> = {
  http: ['url', 'format', 'headers'],
  eventbridge: ['bus', 'region', 'source'],
}

/** Checks unvalidated `events.sinks` for missing fields and for fields of another kind. */
export function sinkFaults(entries: unknown): Fault[] {
  if (!Array.isArray(entries)) return []
  return entries.flatMap((entry: unknown, index) => {
    const fields: Record<string, unknown> = { ...Object(entry) }
    const { kind } = fields
    if (kind !== 'http' && kind !== 'eventbridge') return []
    const known = FIELDS[kind]
    const [required = ''] = known
    const foreign = Object.keys(fields).filter((name) => name !== 'kind' && !known.includes(name))
    const at = `events.sinks[${index}]`
    return [
      ...(Object.hasOwn(fields, required)
        ? []
        : [{ path: `${at}.${required}`, message: `is required by kind: ${kind}` }]),
      ...foreign.map((name) => ({
        path: `${at}.${name}`,
        message: `is not for kind: ${kind}, which has ${known.join(', ')}`,
      })),
    ]
  })
}
