import { fstatSync, type Stats, statSync } from 'node:fs'

/**
 * True if standard input appears to be meant for this command. It reads nothing: a read would wait
 * for a slow writer, or consume the list of a `while read` loop. CI runners give a whole job one
 * unused pipe, so in CI a pipe that the parent process shares is ignored.
 */
export function isInputSent(parent: number, isCi: boolean): boolean {
  const own = fstatSync(0)
  if (own.isFile()) return own.size > 0
  if (!own.isFIFO()) return false
  const inherited = isCi ? getInput(parent) : undefined
  return !isCi || (inherited !== undefined && inherited.ino !== own.ino)
}

/** This works only on Linux, and only for processes of the same user. */
function getInput(pid: number): Stats | undefined {
  try {
    return statSync(`/proc/${pid}/fd/0`)
  } catch {
    return undefined
  }
}
