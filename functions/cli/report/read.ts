import type { PolicyEvent } from '#shared/report/event.ts'
import { isEvent } from './event-guard.ts'

/** The events in a log line, and the number of records that claim to be one but are malformed. */
export interface LineEvents {
  events: PolicyEvent[]
  unreadable: number
}

/** Members in which log services and event envelopes nest a log line or an event. */
const WRAPPERS = [
  'message',
  '@message',
  'log',
  'MESSAGE',
  'msg',
  'data',
  'detail',
  'events',
  'logs',
]
/** Maximum nesting depth: enough for a log record around a CloudEvent around an event. */
const MAX_WRAPPED = 4

/**
 * Extracts the events from a log line: a function's own line with an optional timestamp prefix, an
 * event as delivered to a sink, an array of these, or any of them inside a log service's record.
 * Anything else is ignored.
 */
export function eventsIn(line: string): LineEvents {
  const found: LineEvents = { events: [], unreadable: 0 }
  collectText(line, 0, found)
  return found
}

function collectText(text: string, depth: number, found: LineEvents): void {
  if (!text.includes('policy')) return
  const value = parsed(text)
  if (value !== undefined) collect(value, depth, found)
}

function collect(value: unknown, depth: number, found: LineEvents): void {
  if (depth > MAX_WRAPPED) return
  if (typeof value === 'string') {
    collectText(value, depth + 1, found)
  } else if (Array.isArray(value)) {
    for (const item of value) collect(item, depth + 1, found)
  } else if (isRecord(value) && value.event === 'policy') {
    if (isEvent(value)) found.events.push(value)
    else found.unreadable++
  } else if (isRecord(value)) {
    for (const name of WRAPPERS) {
      if (Object.hasOwn(value, name)) collect(value[name], depth + 1, found)
    }
  }
}

/**
 * Parses the string as JSON, skipping any prefix before the first bracket; undefined on failure.
 */
function parsed(text: string): unknown {
  for (const start of new Set([0, text.indexOf('{'), text.indexOf('[')])) {
    if (start < 0) continue
    try {
      return JSON.parse(text.slice(start))
    } catch {
      // An unrelated line, or a timestamp in brackets.
    }
  }
  return undefined
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}
