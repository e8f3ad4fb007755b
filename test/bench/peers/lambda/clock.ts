import { copyFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { LambdaOptions } from '#test/contract/runtimes/lambda.ts'

const ENTRY = path.join(import.meta.dirname, 'moved-clock.mjs')

/** The clock of one built function. */
export interface Clock {
  /** Instances that start with these options have this clock. */
  options: LambdaOptions
  /** Sets how far it is ahead of real time, from each instance's next event on. */
  setAhead(ms: number): void
}

/** Puts `moved-clock.mjs` in front of the function. The clock starts at real time. */
export function createClock(options: LambdaOptions): Clock {
  const folder = path.dirname(options.entry)
  const entry = path.join(folder, path.basename(ENTRY))
  const file = path.join(folder, 'clock-ahead')
  const setAhead = (ms: number) => writeFileSync(file, String(ms))
  copyFileSync(ENTRY, entry)
  setAhead(0)
  return {
    options: { ...options, entry, env: { ...options.env, CLOCK_AHEAD_FILE: file } },
    setAhead,
  }
}
