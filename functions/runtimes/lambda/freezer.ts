import type { Freezer } from '#functions/adapters/freezer.ts'
import { readTimeout, timeLeftMs } from '#functions/middleware/deadline.ts'
import type { App } from '#functions/middleware/http.ts'

/**
 * A call that was awake for this long has had its chance, milliseconds. Otherwise a quiet instance
 * would never report a service that hangs. A ping lasts longer.
 */
const FAIR_CHANCE_MS = 1000

/** Lambda freezes an instance between its invocations, while its clock and its timers run on. */
export class LambdaFreezer implements Freezer {
  readonly #now: () => number
  readonly #resumers: (() => Promise<unknown> | undefined)[] = []
  /** The time in all invocations that have ended, milliseconds. */
  #awakeMs = 0
  #ended = 0
  /** The start of the invocation that is running, if one is. */
  #thawedAt: number | undefined

  constructor(now: () => number) {
    this.#now = now
  }

  async invoke<T>(handle: () => Promise<T>): Promise<T> {
    this.#thawedAt = this.#now()
    try {
      return await handle()
    } finally {
      this.#awakeMs = this.#getAwakeMs()
      this.#thawedAt = undefined
      this.#ended++
    }
  }

  watch(): () => boolean {
    const [ended, awakeMs] = [this.#ended, this.#getAwakeMs()]
    return () => this.#ended > ended && this.#getAwakeMs() - awakeMs < FAIR_CHANCE_MS
  }

  onThaw(resume: () => Promise<unknown> | undefined): void {
    this.#resumers.push(resume)
  }

  /** Takes up what earlier invocations have left, or gives undefined if they have left nothing. */
  resume(): Promise<void> | undefined {
    const work = this.#resumers.flatMap((resume) => resume() ?? [])
    return work.length === 0 ? undefined : Promise.all(work).then(() => undefined)
  }

  /** Returns an app in which every request takes that up, beside its own work. */
  resumeOnRequests(app: App): App {
    return {
      fetch: async (request, bindings) => {
        const resumed = this.resume()
        if (resumed === undefined) return app.fetch(request, bindings)
        const arrivedAt = this.#now() - (bindings.waitedMs ?? 0)
        const reply = await app.fetch(request, bindings)
        const leftMs = timeLeftMs({
          timeout: readTimeout(request),
          remainingMs: bindings.remainingMs?.(),
          waitedMs: this.#now() - arrivedAt,
        })
        bindings.waitUntil?.(resumed, leftMs)
        return reply
      },
    }
  }

  #getAwakeMs(): number {
    return this.#awakeMs + (this.#thawedAt === undefined ? 0 : this.#now() - this.#thawedAt)
  }
}
