import { setImmediate } from 'node:timers/promises'
import { refuseInterrupted } from '../errors.ts'
import type { Io } from '../io.ts'

/** How often a busy command yields so that signals are handled, in milliseconds. */
const TICK_MS = 100

/** When progress is first shown, and then how often. A log keeps every line, so it gets few. */
const PACE = {
  terminal: { firstMs: 500, everyMs: TICK_MS },
  log: { firstMs: 10_000, everyMs: 10_000 },
}

/**
 * Reports progress. The line is passed as a function, because most calls print nothing. The caller
 * must await the result.
 */
export type ProgressReporter = (describe: () => string) => Promise<void> | undefined

/** Prints the progress of a long command on standard error, and stops an interrupted one. */
export function createProgressReporter(io: Io, isQuiet = false): ProgressReporter {
  const { firstMs, everyMs } = io.status ? PACE.terminal : PACE.log
  const show = io.status ?? ((line: string) => io.err(`${line}\n`))
  let tickAt = Date.now() + TICK_MS
  let showAt = Date.now() + firstMs
  return (describe) => {
    refuseInterrupted(io.signal)
    const now = Date.now()
    if (now < tickAt) return undefined
    tickAt = now + TICK_MS
    if (now >= showAt && !isQuiet) {
      showAt = now + everyMs
      show(describe())
    }
    return setImmediate()
  }
}
