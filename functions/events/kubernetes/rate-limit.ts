import type { LogPort } from '#shared/ports.ts'

const MINUTE_MS = 60_000

/** Allows so many writes in a minute. What it drops is logged, in at most two lines a minute. */
export class RateLimit {
  readonly #sink: string
  readonly #perMinute: number
  readonly #now: () => number
  readonly #log: LogPort
  #endsAt = 0
  #asked = 0

  constructor(sink: string, perMinute: number, now: () => number, log: LogPort) {
    this.#sink = sink
    this.#perMinute = perMinute
    this.#now = now
    this.#log = log
  }

  take(): boolean {
    if (this.#now() >= this.#endsAt) {
      // The first drop of that minute is logged already.
      this.#report(this.#asked - this.#perMinute - 1)
      this.#endsAt = this.#now() + MINUTE_MS
      this.#asked = 0
    }
    this.#asked++
    if (this.#asked === this.#perMinute + 1) this.#report(1)
    return this.#asked <= this.#perMinute
  }

  #report(dropped: number): void {
    if (dropped <= 0) return
    const reason = `more than ${this.#perMinute} writes in a minute: see perMinute`
    this.#log({ level: 'warn', event: 'sink', sink: this.#sink, reason, dropped })
  }
}
