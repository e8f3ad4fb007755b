import {
  type NodeServer,
  type NodeServerOptions,
  startNodeServer,
} from '#functions/runtimes/node.ts'
import { unbracket } from '#shared/ip.ts'
import { CommandError } from './errors.ts'

/** The options with which the user chose the address, for messages. */
export interface AddressFlags {
  host: string
  port: string
}

/** Starts a server. Throws `CommandError`, naming the option to change, if it cannot listen. */
export function listen(options: NodeServerOptions, flags: AddressFlags): Promise<NodeServer> {
  return explainListening(startNodeServer(options), options, flags)
}

/** Awaits `listening`, and turns its errors into the messages of `listen`. */
export async function explainListening<T>(
  listening: Promise<T>,
  options: Pick<NodeServerOptions, 'host' | 'port'>,
  flags: AddressFlags,
): Promise<T> {
  try {
    return await listening
  } catch (thrown) {
    const port = (reason: string) =>
      `port ${options.port} ${reason}; choose another with ${flags.port}`
    const host = `${flags.host} ${options.host}: not an address of this machine`
    const messages: Record<string, string> = {
      EADDRINUSE: port('is in use'),
      EACCES: port('cannot be used (permission denied)'),
      EADDRNOTAVAIL: host,
      EAFNOSUPPORT: host,
      ENOTFOUND: host,
      EAI_AGAIN: host,
    }
    const message = messages[(thrown as { code?: string }).code ?? '']
    if (message === undefined) throw thrown
    throw new CommandError(message, { cause: thrown })
  }
}

/** The value of an option as a whole number. Throws `CommandError`. */
export function parseWholeNumber(flag: string, text: string, least: number, most: number): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN
  if (value >= least && value <= most) return value
  const message = `${flag} ${text}: expected a number from ${least} to ${most}`
  throw new CommandError(message)
}

/** The value of an option as a port; 0 is any free one. Throws `CommandError`. */
export function parsePort(flag: string, text: string): number {
  return parseWholeNumber(flag, text, 0, 65_535)
}

/** The value of an option as an address to listen on. Throws `CommandError`. */
export function parseHost(flag: string, text: string | undefined): string | undefined {
  // Node treats an empty address, as from an unset variable, as every interface.
  if (text?.trim() === '') throw new CommandError(`${flag}: expected an address`)
  return text && unbracket(text)
}
