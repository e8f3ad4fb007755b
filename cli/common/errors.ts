import { countErrors } from '#cli/files/errors.ts'
import type { InputError } from '#shared/apiserver/source.ts'
import { editDistance } from '#shared/edit-distance.ts'
import { AdmissionError, type Diagnostic } from '#shared/errors.ts'
import { MAX_LISTED_ERRORS } from '#shared/limits/review.ts'

/** Ends a command with exit code 2: a usage error, an interrupted run, a port in use and so on. */
export class CommandError extends AdmissionError {
  constructor(message: string, options?: { cause?: unknown; errors?: readonly Diagnostic[] }) {
    super('COMMAND_FAILED', message, options)
  }
}

export function badInput(message: string): CommandError {
  return new CommandError(message)
}

/** Throws `CommandError` with the place of each error, if there is any. */
export function throwIfErrors(found: readonly InputError[]): void {
  if (found.length === 0) return
  const errors = found.slice(0, MAX_LISTED_ERRORS).map(({ place, message }) => ({
    path: place ? `${place.file}:${place.line}:${place.column}` : 'input',
    message,
  }))
  const first = found.length > errors.length ? `; the first ${errors.length}:` : ''
  throw new CommandError(`${countErrors(found)}${first}`, { errors })
}

/** Comparing names takes quadratic time, and their start is enough to rank them. */
const COMPARED_CHARS = 100

/** Returns a "did you mean" suffix with the closest known name. */
export function suggestion(wanted: string, known: readonly string[]): string {
  const ranked = known.map((name) => ({
    name,
    distance: name.includes(wanted)
      ? 0
      : editDistance(name.slice(0, COMPARED_CHARS), wanted.slice(0, COMPARED_CHARS)),
  }))
  const [nearest] = ranked.sort((a, b) => a.distance - b.distance)
  return nearest === undefined ? '' : `; the closest is ${nearest.name}`
}

/** Throws `CommandError` after SIGINT or SIGTERM, because a partial run has no verdict. */
export function refuseInterrupted(signal: AbortSignal): void {
  if (signal.aborted) throw new CommandError('interrupted')
}

/** Suggests `--plain-http` for the TLS errors that a plain HTTP registry causes. */
export function plainHttpHint(reason: string): string {
  const isPlain = /ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)/.test(reason)
  return isPlain ? '; a registry without TLS needs --plain-http' : ''
}
