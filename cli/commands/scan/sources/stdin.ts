import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'

/** A scan without a path waits this long for a pipe to start, milliseconds. Most charts take less. */
const STDIN_WAIT_MS = 3000

/**
 * Standard input, if something was sent there. CI jobs get a pipe that is empty or that stays idle.
 * An idle one cannot be told from a slow `helm template`, so it throws `CONFIG_INVALID`.
 */
export async function detectPipedInput(io: Io): Promise<Io['input'] | undefined> {
  const chunks = io.input[Symbol.asyncIterator]()
  let timer: NodeJS.Timeout | undefined
  const patience = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), STDIN_WAIT_MS)
  })
  const first = await Promise.race([chunks.next(), patience]).finally(() => clearTimeout(timer))
  if (first === undefined) {
    throw badInput(
      'no path was given, and standard input has sent nothing yet: use "scan -" to wait for it, or "scan ." for this folder',
    )
  }
  return first.done ? undefined : resumed(first.value, chunks)
}

async function* resumed(first: Uint8Array, rest: AsyncIterator<Uint8Array>): Io['input'] {
  yield first
  yield* { [Symbol.asyncIterator]: () => rest }
}
