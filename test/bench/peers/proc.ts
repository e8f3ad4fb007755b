import { readdirSync, readFileSync } from 'node:fs'

/** Linux reports CPU time in hundredths of a second, whatever the kernel's own tick is. */
const TICK_MS = 10

/** The CPU time in a `/proc/PID/stat`: user and system, of all threads and of children that ended. */
export function parseCpuMs(stat: string): number {
  // The second field is the program's name, which may hold spaces and parentheses.
  const times = /^.*\) (?:\S+ ){11}(\d+) (\d+) (\d+) (\d+) /s.exec(stat)
  if (times === null) throw new Error(`no CPU times in ${JSON.stringify(stat)}`)
  return times.slice(1).reduce((sum, ticks) => sum + Number(ticks) * TICK_MS, 0)
}

/** The highest resident size in a `/proc/PID/status`. */
export function parsePeakMb(status: string): number {
  const peak = /^VmHWM:\s+(\d+) kB$/m.exec(status)
  if (peak === null) throw new Error('no VmHWM in the status of a process: has it ended?')
  return Number(peak[1]) / 1024
}

export function cpuMs(pid: number): number {
  return parseCpuMs(readFileSync(`/proc/${pid}/stat`, 'utf8'))
}

/** Like `cpuMs`, to the nanosecond, but only of the threads that still run. */
export function readCpuMs(pid: number): number {
  const read = (thread: string) => readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8')
  const threads = readdirSync(`/proc/${pid}/task`)
  return threads.reduce((sum, thread) => sum + Number.parseInt(read(thread), 10) / 1e6, 0)
}

export function peakMb(pid: number): number {
  return parsePeakMb(readFileSync(`/proc/${pid}/status`, 'utf8'))
}
