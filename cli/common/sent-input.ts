import { fstatSync, type Stats, statSync } from 'node:fs'

/**
 * True if standard input seems meant for this command. Nothing is read, since that would wait for a
 * slow writer, and take the list of a `while read` loop. CI runners give a whole job one pipe that
 * they never write to, so there only a pipe counts that the parent process does not have too.
 */
export function isInputSent(parent: number, isCi: boolean): boolean {
  const own = fstatSync(0)
  if (own.isFile()) return own.size > 0
  if (!own.isFIFO()) return false
  const inherited = isCi ? inputOf(parent) : undefined
  return !isCi || (inherited !== undefined && inherited.ino !== own.ino)
}

/** Only Linux tells, and only of the same user's processes. */
function inputOf(pid: number): Stats | undefined {
  try {
    return statSync(`/proc/${pid}/fd/0`)
  } catch {
    return undefined
  }
}
