import { withoutCommands } from '#shared/ci-commands.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'

/** Logs an internal error. `doing` names the work, as `toAdmissionError` takes it. */
export function logError(log: LogPort, thrown: unknown, doing: string): void {
  const { code, message } = toAdmissionError(thrown, doing)
  log({ level: 'error', event: 'fault', error: { code, message } })
}

/**
 * A LogPort that writes one JSON line per record. Bigints are written as strings. Logs quote Pods
 * and get printed in CI jobs, so what a runner would obey is escaped.
 */
export function createJsonLog(write: (line: string) => void): LogPort {
  return (record) => {
    write(withoutCommands(toLine(record)))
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
