// A function's entry point under a clock that the benchmark moves. It is copied beside `index.mjs`.
// Before each event it reads from a file how many milliseconds the clock is ahead. Timers do not move.
import { readFileSync } from 'node:fs'

const RealDate = Date
let aheadMs = 0

const now = () => RealDate.now() + aheadMs

globalThis.Date = new Proxy(RealDate, {
  construct: (target, args, kind) =>
    Reflect.construct(target, args.length === 0 ? [now()] : args, kind),
  get: (target, name) => (name === 'now' ? now : target[name]),
})

const built = await import('./index.mjs')

export function handler(event, context) {
  aheadMs = Number(readFileSync(process.env.CLOCK_AHEAD_FILE, 'utf8'))
  // The runtime client subtracts the moved time from a deadline that is in real time.
  const getRemainingTimeInMillis = () => context.getRemainingTimeInMillis() + aheadMs
  return built.handler(event, { ...context, getRemainingTimeInMillis })
}
