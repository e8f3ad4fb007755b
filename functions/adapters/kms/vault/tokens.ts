import { getLeadMs } from '#shared/read-ahead.ts'
import { type ShareFetch, shareFetches } from '#shared/sharing.ts'
import { REFUSAL_TTL_MS } from '../../login/cache.ts'
import { isRefusedLogin } from '../../login/codes.ts'
import type { Lease } from './login.ts'

/** The share of a token's lifetime after which the next login is made. */
const LOGIN_AFTER = 2 / 3

/** The token of one instance's login. A login under way is shared within its request, and on a server with others. */
export class LoginTokens {
  readonly #logIn: (signal: AbortSignal) => Promise<Lease>
  readonly #now: () => number
  readonly #share: ShareFetch
  readonly #inFlight = new WeakMap<AbortSignal, Promise<string>>()
  /** These times are epoch milliseconds. */
  #held: { token: string; dueAt: number; endsAt: number } | undefined
  #refusal: { error: unknown; until: number } | undefined
  #droppedAt = Number.NEGATIVE_INFINITY

  constructor(
    logIn: (signal: AbortSignal) => Promise<Lease>,
    now: () => number = Date.now,
    sharesQuestions?: boolean,
  ) {
    this.#logIn = logIn
    this.#now = now
    this.#share = shareFetches(sharesQuestions)
  }

  /** `refused` is a token that Vault has just answered with 403. Throws as the login does. */
  async get(signal: AbortSignal, refused?: string): Promise<string> {
    const now = this.#now()
    const held = this.#held
    // Vault also answers 403 for a key that the token may not read. That must neither cost a login
    // each time, nor lose the token while no login works.
    if (held !== undefined && refused === held.token && now - this.#droppedAt >= REFUSAL_TTL_MS) {
      this.#held = undefined
      this.#droppedAt = now
      return this.get(signal).finally(() => {
        this.#held ??= held
      })
    }
    if (held !== undefined && now < held.dueAt) return held.token
    const login =
      this.#inFlight.get(signal) ??
      this.#share('login', signal, () => this.#replace(signal)).finally(() =>
        this.#inFlight.delete(signal),
      )
    this.#inFlight.set(signal, login)
    return login
  }

  async #replace(signal: AbortSignal): Promise<string> {
    const start = this.#now()
    if (this.#held !== undefined) {
      // Other requests go on with the token, and a login that fails is not tried by each of them.
      this.#held.dueAt = Math.min(start + REFUSAL_TTL_MS, this.#held.endsAt)
    }
    const refusal = this.#refusal && start < this.#refusal.until ? this.#refusal : undefined
    try {
      if (refusal !== undefined) throw refusal.error
      const { token, lifetimeMs } = await this.#logIn(signal)
      this.#held = { token, dueAt: start + lifetimeMs * LOGIN_AFTER, endsAt: start + lifetimeMs }
      return token
    } catch (error) {
      const now = this.#now()
      if (refusal === undefined && isRefusedLogin(error) && getLeadMs(signal) === 0) {
        this.#refusal = { error, until: now + REFUSAL_TTL_MS }
      }
      if (this.#held !== undefined && now < this.#held.endsAt) return this.#held.token
      throw error
    }
  }
}
