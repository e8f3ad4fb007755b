import { gunzipSync } from 'node:zlib'
import type { PolicyEvent } from '#shared/events/event.ts'
import { isRecord } from '#shared/json.ts'
import { REPORT_MAX_BATCH_BYTES, REPORT_MAX_NESTING } from '#shared/limits/events.ts'
import { isEvent } from './event-guard.ts'
import { listExportedLines } from './exports.ts'
import { Gaps } from './gaps.ts'
import { type AuditEvent, parseAuditEvent } from './inventory/audit-log.ts'
import { type InventoryLine, isInventoryEvent, parseInventoryLine } from './inventory/lines.ts'
import { type LogError, LogScanner } from './scanner.ts'
import { decodeText, isGzip } from './text-stream.ts'

/** Receives the records of a log. */
export interface LogSink {
  event(event: PolicyEvent): void
  /** A `decision` line, unchecked. */
  decision(record: Readonly<Record<string, unknown>>): void
  /** The line of a controller's run, unchecked. */
  controller?(record: Readonly<Record<string, unknown>>): void
  inventory?(line: InventoryLine): void
  /** Set only for an API server's audit log, because any Pod can print a line that looks like one. */
  audit?(event: AuditEvent): void
  /** Reports a location that may have held an event, at most once per line. */
  addError(message: string, line: number | undefined): void
}

const ERRORS: Readonly<Record<LogError | 'event' | 'inventory' | 'batch' | 'nesting', string>> = {
  cut: 'the record is truncated, or is not valid JSON',
  encoding: 'the line is not UTF-8; save the log as UTF-8 or UTF-16',
  dev: 'the text output of countersign dev has no events; run countersign dev -o json > dev.log',
  event: 'a field of the event is missing or has the wrong type',
  inventory: 'the line of an inventory is damaged, or needs a later version of countersign',
  batch: `the compressed batch is truncated, damaged or larger than ${REPORT_MAX_BATCH_BYTES} bytes`,
  nesting: `the record is nested more than ${REPORT_MAX_NESTING} levels deep`,
}

/** Members in which log services and event envelopes nest a log line or an event. */
const WRAPPERS = [
  ...['message', '@message', 'log', 'MESSAGE', 'msg', 'data', 'detail', 'events', 'logs'],
  // These come from Logs Insights, subscriptions, Lambda, Kinesis and Firehose.
  ...['results', 'logEvents', 'awslogs', 'Records', 'records', 'kinesis', 'Data'],
]
/** Base64 that starts as gzip or as a JSON object. */
const PACKED = /^(?:H4sI|eyJ)[A-Za-z0-9+/]*=*$/

/**
 * Reads a log: the functions' own lines, events as delivered to a sink, or either inside what a log
 * service writes. Other text is ignored. Throws what the stream throws.
 */
export async function readLog(bytes: AsyncIterable<Uint8Array>, sink: LogSink): Promise<void> {
  const gaps = new Gaps()
  const records = new Records(sink, gaps)
  const scanner = new LogScanner({
    value: (value, line, isPart) => {
      if (!isPart && isRecord(value)) gaps.addAnswer(value)
      records.take(value, 0, line)
    },
    addError: (error, line) => records.addError(error, line),
  })
  for await (const piece of decodeText(bytes)) scanner.push(piece)
  scanner.end()
  for (const gap of gaps.end()) sink.addError(gap, undefined)
}

/** Unwraps Countersign's records from their envelopes. */
class Records {
  readonly #sink: LogSink
  readonly #gaps: Gaps
  #lastErrorLine = 0

  constructor(sink: LogSink, gaps: Gaps) {
    this.#sink = sink
    this.#gaps = gaps
  }

  take(value: unknown, depth: number, line: number): void {
    if (depth > REPORT_MAX_NESTING) this.addError('nesting', line)
    else if (typeof value === 'string') this.#text(value, depth + 1, line)
    else if (Array.isArray(value)) for (const item of value) this.take(item, depth + 1, line)
    else if (isRecord(value)) this.#record(value, depth + 1, line)
  }

  addError(error: keyof typeof ERRORS, line: number): void {
    if (line !== this.#lastErrorLine) this.#sink.addError(ERRORS[error], line)
    this.#lastErrorLine = line
  }

  #record(record: Record<string, unknown>, depth: number, line: number): void {
    if (this.#sink.audit && 'auditID' in record) {
      const event = parseAuditEvent(record)
      if (event) this.#sink.audit(event)
      else this.addError('event', line)
    } else if (record.event === 'policy') {
      if (isEvent(record)) this.#sink.event(record)
      else this.addError('event', line)
    } else if (record.event === 'decision') {
      this.#sink.decision(record)
    } else if (record.event === 'controller') {
      this.#sink.controller?.(record)
    } else if (isInventoryEvent(record.event)) {
      this.#inventory(record, line)
    } else if (record.field === '@message') {
      this.#gaps.addRecord(record)
      this.take(record.value, depth, line)
    } else if (typeof record.event !== 'string' || !('level' in record)) {
      // Our own lines are never searched, because their messages quote text from Pod authors.
      this.#gaps.addRecord(record)
      for (const name of WRAPPERS) if (name in record) this.take(record[name], depth, line)
      for (const own of listExportedLines(record)) {
        if (own === 'cut') this.addError('cut', line)
        else this.take(own, depth, line)
      }
    }
  }

  #inventory(record: Record<string, unknown>, line: number): void {
    if (this.#sink.inventory === undefined) return
    const parsed = parseInventoryLine(record)
    if (parsed) this.#sink.inventory(parsed)
    else this.addError('inventory', line)
  }

  #text(text: string, depth: number, line: number): void {
    const plain = PACKED.test(text) ? unpack(text) : text
    if (plain === undefined) {
      this.addError('batch', line)
      return
    }
    new LogScanner({
      value: (value) => this.take(value, depth, line),
      addError: (error) => this.addError(error, line),
    }).end(`${plain}\n`)
  }
}

function unpack(base64: string): string | undefined {
  const bytes = Buffer.from(base64, 'base64')
  if (!isGzip(bytes)) return bytes.toString()
  try {
    return gunzipSync(bytes, { maxOutputLength: REPORT_MAX_BATCH_BYTES }).toString()
  } catch {
    return undefined
  }
}
