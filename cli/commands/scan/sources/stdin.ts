import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'

/** How long a scan without a path waits for a pipe, in milliseconds. Most charts render faster. */
const STDIN_WAIT_MS = 3000

/**
 * Returns standard input if it has data. CI jobs get an empty or an idle pipe. An idle one looks
 * like a slow `helm template`, so this throws `CONFIG_INVALID` for it.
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
