import { beforeEach, onTestFinished } from 'vitest'
import { timeLeftMs } from '#functions/middleware/deadline.ts'

/** Says of a timer of this length that has run out whether it has to wait longer. */
type IsHeld = (ms: number) => boolean

/** Shorter timers are pauses, as before a retry, without which the work would not go on. */
const SHORTEST_TIMEOUT_MS = 250

/** The one timeout that is shorter: the deadline of a review with a second or less. */
export const SHORTEST_DEADLINE_MS = timeLeftMs({ timeout: '1s' })

/** A call that takes this long hangs. Its own timeout then names it, which the test's would not. */
const LONGEST_HOLD_MS = 90_000

export const isTimeout: IsHeld = (ms) => ms >= SHORTEST_TIMEOUT_MS || ms === SHORTEST_DEADLINE_MS

/** A pause only resolves its promise, while a timeout runs code of the product. */
const isPause = (work: () => void) => work.name === '' && String(work).includes('[native code]')

interface Rule {
  isHeld: IsHeld
  skippedMs?: number
}

let current: Rule | undefined

/**
 * Keeps timers from firing, so that a slow machine does not look like a service that is down. Fake
 * timers would also stop the pauses. The rule stands until the test ends or gives another. A timer
 * that is held starts over, so a test about a timeout can let it fire once its request has arrived.
 */
export function holdTimers(isHeld = isTimeout): void {
  if (current !== undefined) {
    current.isHeld = isHeld
    return
  }
  const rule: Rule = { isHeld }
  const real = globalThis.setTimeout
  current = rule
  globalThis.setTimeout = new Proxy(real, {
    apply(_, __, [work, ms = 0, ...args]) {
      // Node's fetch passes arguments, and has to close idle connections before the server does.
      if (args.length > 0) return real(work, ms, ...args)
      if (ms === rule.skippedMs && isPause(work)) return real(work, 0)
      const heldUntil = performance.now() + LONGEST_HOLD_MS
      const waits = () => rule.isHeld(ms) && performance.now() < heldUntil
      const timer: NodeJS.Timeout = real(() => (waits() ? timer.refresh() : work()), ms)
      return timer
    },
  })
  onTestFinished(() => {
    rule.isHeld = () => false
    current = undefined
    globalThis.setTimeout = real
  })
}

/** Lets the timeouts of this length fire, and holds the others. */
export function allowTimeout(allowedMs: number): void {
  holdTimers((ms) => isTimeout(ms) && ms !== allowedMs)
}

/** Until the test ends, pauses of this length end at once. Timeouts of that length stay as they are. */
export function skipPauses(ms: number): void {
  if (current === undefined) holdTimers(() => false)
  current!.skippedMs = ms
}

/** Holds the timers in every test of the calling file. */
export function useHeldTimers(isHeld = isTimeout): void {
  beforeEach(() => holdTimers(isHeld))
}
