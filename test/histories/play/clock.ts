import { DEADLINE_GRACE_MS, timeLeftMs } from '#functions/middleware/deadline.ts'

export const HOUR_MS = 3_600_000

/** Every history on the model begins at this time. */
export const START = Date.parse('2027-03-01T00:00:00Z')

/** The deadlines of reviews whose webhook has a timeout of 1 to 30 seconds. */
const DEADLINES_MS = Array.from({ length: 30 }, (_, at) => at + 1).flatMap((seconds) =>
  [seconds, undefined].map(
    (configuredSeconds) =>
      timeLeftMs({ timeout: `${seconds}s`, configuredSeconds }) + DEADLINE_GRACE_MS,
  ),
)

/** A pause only resolves its promise. So does a review's deadline, while other timeouts run code of the product. */
const isPause = (work: () => void, ms: number) =>
  work.name === '' && String(work).includes('[native code]') && !DEADLINES_MS.includes(ms)

/**
 * Gives the process a clock that moves only when it is told to. Nothing in a history hangs in real
 * time, so pauses end at once and timeouts never. `release` puts the real clock back.
 */
export function takeClock(start: number) {
  const real = { now: Date.now, setTimeout: globalThis.setTimeout }
  let now = start
  Date.now = () => now
  globalThis.setTimeout = new Proxy(real.setTimeout, {
    apply(_, __, [work, ms = 0, ...args]) {
      // Node's HTTP client passes arguments, and has to close idle connections.
      if (args.length > 0) return real.setTimeout(work, ms, ...args)
      if (isPause(work, ms)) setImmediate(work)
      return real.setTimeout(() => undefined, HOUR_MS).unref()
    },
  })
  return {
    start,
    getHours: () => (now - start) / HOUR_MS,
    pass(hours: number): void {
      now += Math.round(hours * HOUR_MS)
    },
    release(): void {
      Date.now = real.now
      globalThis.setTimeout = real.setTimeout
    },
  }
}

export type Clock = ReturnType<typeof takeClock>
