import { withoutCommands } from '#shared/ci-commands.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'
import { escapeCharacter } from '#shared/text.ts'

/** Logs an internal error. `doing` names the work, as `toAdmissionError` takes it. */
export function logError(log: LogPort, thrown: unknown, doing: string): void {
  const { code, message } = toAdmissionError(thrown, doing)
  log({ level: 'error', event: 'fault', error: { code, message } })
}

/** The characters that control a terminal or reorder text, and that `JSON.stringify` leaves. */
const CONTROLS = /[\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g

/**
 * A LogPort that writes one JSON line per record. Bigints are written as strings. Logs quote Pods
 * and get printed in terminals and CI jobs, so what those would obey is escaped.
 */
export function createJsonLog(write: (line: string) => void): LogPort {
  return (record) => {
    const line = toLine(record).replace(CONTROLS, escapeCharacter)
    write(withoutCommands(line))
  }
}

/** A replacer takes `JSON.stringify` off its fast path, and few records hold a bigint. */
function toLine(record: object): string {
  try {
    return JSON.stringify(record)
  } catch {
    return JSON.stringify(record, (_, value: unknown) =>
      typeof value === 'bigint' ? value.toString() : value,
    )
  }
}
