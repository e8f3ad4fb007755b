import { countErrors } from '#cli/files/read.ts'
import { AdmissionError, type Diagnostic, hasFailedCall } from '#shared/errors.ts'
import { PLAIN_HTTP_ADVICE } from '#shared/http/address.ts'
import { MAX_LISTED_ERRORS } from '#shared/limits/review.ts'
import type { InputError } from '#shared/tools/apiserver/source.ts'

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

/** Throws `CommandError` after SIGINT or SIGTERM, because a partial run has no verdict. */
export function refuseInterrupted(signal: AbortSignal): void {
  if (signal.aborted) throw new CommandError('interrupted')
}

/** How a TLS handshake fails with a server that speaks plain HTTP, directly or through a proxy. */
export const NO_TLS = ['EPROTO', 'ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG']

/** For the error of a plain HTTP registry, suggests `--plain-http` in place of the config's key. */
export function addPlainHttpHint(message: string, error: AdmissionError): string {
  if (!hasFailedCall(error, ({ networkCode = '' }) => NO_TLS.includes(networkCode))) return message
  const cause = message.replace(`; ${PLAIN_HTTP_ADVICE}`, '')
  return `${cause}; a registry without TLS needs --plain-http`
}
