import { readLog } from '#cli/commands/report/read.ts'
import type { PolicyEvent } from '#shared/events/event.ts'

/** Bytes as a stream with chunks of this size. */
export async function* streamOf(content: string | Uint8Array, size = 65_536) {
  const bytes = Buffer.from(content)
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

/** The events of a log, and its errors as `line: message`. */
export async function readBytes(content: string | Uint8Array, size?: number) {
  const found = { events: [] as PolicyEvent[], errors: [] as string[] }
  await readLog(streamOf(content, size), {
    event: (event) => found.events.push(event),
    decision: () => undefined,
    addError: (message, line) => found.errors.push(`${line ?? 'file'}: ${message}`),
  })
  return found
}
