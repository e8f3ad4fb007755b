import { setImmediate } from 'node:timers/promises'
import { refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { counted, numberText } from '#shared/numbers.ts'
import type { ScanPorts } from '#shared/tools/scan/ports.ts'

/** How often a busy scan yields so that signals are handled, in milliseconds. */
const TICK_MS = 100

/** When progress is first shown, and then how often. A log keeps every line, so it gets few. */
const PACE = {
  terminal: { firstMs: 500, everyMs: TICK_MS },
  log: { firstMs: 10_000, everyMs: 10_000 },
}

/** Prints the progress of a long scan on standard error, and stops an interrupted scan. */
export function createProgressReporter(
  io: Io,
  total: number,
  isQuiet: boolean,
): ScanPorts['progress'] {
  const { firstMs, everyMs } = io.status ? PACE.terminal : PACE.log
  const show = io.status ?? ((line: string) => io.err(`${line}\n`))
  let tickAt = Date.now() + TICK_MS
  let showAt = Date.now() + firstMs
  return ({ objects, files }) => {
    refuseInterrupted(io.signal)
    const now = Date.now()
    if (now < tickAt) return undefined
    tickAt = now + TICK_MS
    if (now >= showAt && !isQuiet) {
      showAt = now + everyMs
      const done = `${numberText(files)} of ${counted(total, 'file')}`
      show(`scanning: ${counted(objects, 'object')}, ${done}`)
    }
    return setImmediate()
  }
}
