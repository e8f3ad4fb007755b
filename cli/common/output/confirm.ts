import type { Io } from '#cli/common/io.ts'

/**
 * Asks a question that takes yes or no. Anything but yes is no. Undefined without a terminal.
 * Throws `CommandError` on Ctrl-C.
 */
export async function confirm(io: Io, question: string): Promise<boolean | undefined> {
  if (io.ask === undefined) return undefined
  return /^y(es)?$/i.test((await io.ask(`${question} [y/N] `, 'shown')).trim())
}
