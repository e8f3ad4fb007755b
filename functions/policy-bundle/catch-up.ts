import type { ServerBundles, SharedBundle } from '#functions/adapters/ports.ts'

/**
 * Pause before a worker of a server tries again to verify the server's policy bundle, milliseconds.
 * It denies meanwhile, and each try may call a key service.
 */
const SHARED_BUNDLE_RETRY_MS = 1000

export interface Follower {
  /** The sequence of the policy bundle in use. */
  sequence(): number | undefined
  /** Verifies a policy bundle and switches to it, or logs why not. Never rejects. */
  adopt(bundle: SharedBundle): Promise<void>
  /** Epoch milliseconds. */
  now(): number
}

/**
 * Keeps a server process on the newest policy bundle that any process has accepted. Concurrent
 * requests share one attempt, which is safe only on a server, where work outlives a request.
 */
export class CatchUp {
  readonly #server: ServerBundles
  readonly #follower: Follower
  #attempt: { sequence: number; done: Promise<void>; endedAt?: number } | undefined

  constructor(server: ServerBundles, follower: Follower) {
    this.#server = server
    this.#follower = follower
  }

  /** True once the process uses the server's policy bundle of this moment, or a newer one. */
  async run(): Promise<boolean> {
    const newest = await this.#server.newest()
    if (newest === undefined || this.#has(newest)) return true
    await this.#adopt(newest)
    return this.#has(newest)
  }

  #has({ sequence }: SharedBundle): boolean {
    const inUse = this.#follower.sequence()
    return inUse !== undefined && inUse >= sequence
  }

  #adopt(bundle: SharedBundle): Promise<void> {
    const last = this.#attempt
    if (last?.sequence === bundle.sequence) {
      const sinceMs = Math.abs(this.#follower.now() - (last.endedAt ?? this.#follower.now()))
      if (sinceMs < SHARED_BUNDLE_RETRY_MS) return last.done
    }
    const done = this.#follower.adopt(bundle).then(() => {
      if (this.#attempt?.done === done) this.#attempt.endedAt = this.#follower.now()
    })
    this.#attempt = { sequence: bundle.sequence, done }
    return done
  }
}
