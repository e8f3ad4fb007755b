import { tryParseJson } from '#shared/json/try-parse.ts'
import { isRecord } from '#shared/json.ts'

// An export may also have Kubernetes Events, exceptions and request URLs, whose texts quote the
// authors of Pods. So only these members are opened, and only a whole line of ours counts in them.

type Line = Record<string, unknown>

/** Where log services put a line. Each step may be a list. */
const PLACES: readonly (readonly string[])[] = [
  // Cloudflare's Logpush.
  ['Logs', 'Message'],
  // Google's Cloud Logging.
  ['jsonPayload', 'message'],
  ['textPayload'],
  // Loki's logcli, and its HTTP API.
  ['line'],
  ['data', 'result', 'values'],
  // Azure's ContainerLogV2.
  ['LogMessage'],
  // A document of Elasticsearch.
  ['_source'],
  ['_source', 'message'],
  ['_source', 'log'],
]

/** The lists in which the APIs of Google and Elasticsearch return their records. */
const LISTS: readonly (readonly string[])[] = [['entries'], ['hits', 'hits']]

/** The start of a line of ours, or what Logpush writes before it drops the rest of a run's lines. */
const CUT_LINE = /^\{\s*"level":\s*"\w+",\s*"event"|<<<Logpush: /

/** Lists Countersign's lines in the record of a log service. `cut` stands for one that is truncated. */
export function listExportedLines(exported: Line): (Line | 'cut')[] {
  const records = [exported, ...LISTS.flatMap((path) => follow(exported, path)).filter(isRecord)]
  return records.flatMap((record) => {
    const { jsonPayload, timestamp } = record
    // Google's agents may move a line's `time` into the `timestamp` of its entry.
    const parsed = isRecord(jsonPayload) ? [{ time: timestamp, ...jsonPayload }] : []
    return [...parsed, ...PLACES.flatMap((path) => follow(record, path))].flatMap(readLine)
  })
}

function follow(value: unknown, [name, ...rest]: readonly string[]): unknown[] {
  return (Array.isArray(value) ? value.flat() : [value]).flatMap((each: unknown) => {
    if (name === undefined) return [each]
    // The message of an Event, or of a line of ours, may be all a Pod author's text.
    if (!isRecord(each) || each.kind === 'Event' || isOwn(each)) return []
    return Object.hasOwn(each, name) ? follow(each[name], rest) : []
  })
}

function readLine(value: unknown): (Line | 'cut')[] {
  if (typeof value !== 'string') return isRecord(value) && isOwn(value) ? [value] : []
  const parsed = value.startsWith('{') ? tryParseJson(value) : undefined
  if (parsed === undefined) return CUT_LINE.test(value) ? ['cut'] : []
  return isRecord(parsed) && isOwn(parsed) ? [parsed] : []
}

function isOwn(value: Line): boolean {
  return typeof value.event === 'string' && 'level' in value
}
