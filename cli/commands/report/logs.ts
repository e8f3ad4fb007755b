import { createReadStream } from 'node:fs'
import { pipeline } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { badInput, refuseInterrupted } from '#cli/common/errors.ts'
import { STDIN } from '#cli/common/input.ts'
import type { Io } from '#cli/common/io.ts'
import { fileReason } from '#cli/files/file-reason.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { counted } from '#shared/numbers.ts'
import { hideCredentials } from '#shared/url-credentials.ts'
import { type FoldOptions, matchesFilters } from './fold.ts'
import { OlderEvents } from './older-events.ts'
import { type LogSink, readLog } from './read.ts'

/** Detects logs whose events all miss the filters, because their report would look clean. */
export class Coverage {
  readonly #clusters: Set<string>
  readonly #policies: Set<string>
  #hasEvents = false
  #hasVerdicts = false

  constructor({ clusters, policies }: FoldOptions) {
    this.#clusters = new Set(clusters)
    this.#policies = new Set(policies)
  }

  add(event: PolicyEvent): void {
    this.#hasEvents = true
    if (event.phase !== 'mutate') this.#hasVerdicts = true
    this.#clusters.delete(event.cluster)
    for (const name of this.#policies) {
      if (matchesFilters({ policies: [name] }, event, 0)) this.#policies.delete(name)
    }
  }

  /** Lists what the logs have no events for, one sentence each. */
  gaps(): string[] {
    if (!this.#hasEvents) return []
    return [
      ...(this.#hasVerdicts
        ? []
        : ['all events are from the mutate phase: pass the log of the validate function too']),
      ...[...this.#clusters].map((name) => `no event matches --cluster ${JSON.stringify(name)}`),
      ...[...this.#policies].map((name) => `no event matches --policy ${JSON.stringify(name)}`),
    ]
  }
}

/** How many unreadable locations are listed. The rest are only counted. */
const REPORT_NAMED_ERRORS = 5

/** A summary of the logs that were read. */
export interface Reading {
  events: number
  decisions: number
  unreadable: number
  /** The first place of each kind of error in each file, as `file:line: message`. */
  errors: string[]
}

/**
 * Reads files, or standard input for `-`, and adds to `reading`. Throws `CONFIG_INVALID` for one that
 * cannot be read.
 */
export async function readLogs(
  io: Io,
  files: readonly string[],
  into: Omit<LogSink, 'addError'>,
  reading: Reading = { events: 0, decisions: 0, unreadable: 0, errors: [] },
): Promise<Reading> {
  const older = new OlderEvents(into.event)
  for (const file of files) {
    const name = file === '-' ? STDIN : file
    const reported = new Set<string>()
    const sink: LogSink = {
      ...into,
      event(event) {
        reading.events++
        // A policy's message can quote any field of an object, such as the URL of a webhook.
        if (event.message) event.message = hideCredentials(event.message)
        older.addEvent(event)
      },
      decision(record) {
        reading.decisions++
        older.addDecision(record)
        into.decision(record)
      },
      addError(message, line) {
        reading.unreadable++
        if (reported.has(message) || reading.errors.length === REPORT_NAMED_ERRORS) return
        reported.add(message)
        reading.errors.push(`${name}${line === undefined ? '' : `:${line}`}: ${message}`)
      },
    }
    try {
      await readLog(file === '-' ? io.input : openLog(file), sink)
    } catch (thrown) {
      throw toReadError(name, thrown)
    }
  }
  // Ctrl-C also ends a program that writes to a named pipe, which looks like the end of the log.
  refuseInterrupted(io.signal)
  older.end()
  return reading
}

/** A file named `.gz` must be gzip. For other files, compression is detected from the content. */
function openLog(file: string): AsyncIterable<Uint8Array> {
  const stream = createReadStream(file)
  return file.endsWith('.gz') ? pipeline(stream, createGunzip(), () => undefined) : stream
}

function toReadError(file: string, thrown: unknown): unknown {
  const isError = thrown instanceof Error && 'code' in thrown
  if (thrown instanceof AdmissionError || !isError) return thrown
  const isCut = thrown.code === 'Z_BUF_ERROR'
  return badInput(
    `cannot read ${file}: ${isCut ? 'the gzip data is truncated' : fileReason(thrown)}`,
  )
}

/** Describes what a report of these logs may be missing, one sentence each. */
export function describeGaps(reading: Reading): string[] {
  const { events, unreadable } = reading
  const hint =
    'check that the config does not set events.log to false, and that a Logs Insights query returns @message. To read an inventory, add --inventory'
  const none = unreadable > 0 ? 'no event found' : `no event found: ${hint}`
  return [...(events === 0 ? [none] : []), ...describeUnreadable(reading)]
}

export function describeUnreadable({ unreadable, errors }: Reading): string[] {
  const count = `${counted(unreadable, 'line or event', 'lines or events')} could not be read`
  return [...(unreadable > 0 ? [count] : []), ...errors]
}
