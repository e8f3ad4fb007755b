// Runs before each file of `npm test`, and measures the CPU time of its tests. Unlike wall time, that hardly grows on a busy machine.
import './resolve.ts'
import { afterAll, beforeAll } from 'vitest'
import { IS_SCALED } from './random.ts'

/**
 * A quick file should take about a second. The first file of a process also pays for compiling the sources, and a slow processor
 * doubles all of that, so a run fails only far above that second.
 */
const MAX_CPU_SECONDS = 15

let before: NodeJS.CpuUsage

// The file's imports have been loaded by then.
beforeAll(() => {
  before = process.cpuUsage()
})

// biome-ignore lint/correctness/noEmptyPattern: vitest reads the fixtures from this pattern
afterAll(({}, file) => {
  const { user, system } = process.cpuUsage(before)
  const cpuSeconds = (user + system) / 1e6
  Object.assign(file.meta, { cpuSeconds })
  if (cpuSeconds > MAX_CPU_SECONDS && !IS_SCALED)
    throw new Error(
      `this file took ${cpuSeconds.toFixed(0)} s of CPU, and a file of npm test should take about one: move most of its rows to a *.slow.test.ts`,
    )
})
