import { AsyncLocalStorage } from 'node:async_hooks'
import { AdmissionError } from '#shared/errors.ts'
import { atMost, type CommandClock, type Expiring } from '#shared/timeout.ts'

/** The longest wait for a login, milliseconds. A credential process may ask a person. */
const LOGIN_TIMEOUT_MS = 120_000

/** How long before their end credentials are loaded again, milliseconds. The SDK has the same margin. */
const RENEW_BEFORE_MS = 300_000

/** How long a login that only the user can mend is not tried again, milliseconds. */
const FAILURE_TTL_MS = 30_000

/**
 * A clock that stands still during a login to AWS. A command first needs credentials deep inside
 * several timeouts, all of which were chosen for a webhook, where nobody is asked for a password.
 */
export class LoginClock implements CommandClock {
  readonly #logins = new Map<string, { result: Promise<Expiring>; until: number }>()
  readonly #insideLogin = new AsyncLocalStorage<true>()
  #pending = 0
  #stoppedAt = 0
  #stoppedMs = 0

  startTimer(expire: () => void, ms: number, keepsAlive = true): () => void {
    // A login's own requests must still time out.
    const isExempt = this.#insideLogin.getStore()
    let timer: NodeJS.Timeout
    const start = (leftMs: number) => {
      const before = this.#getStoppedMs()
      timer = setTimeout(() => {
        const owedMs = isExempt ? 0 : this.#getStoppedMs() - before
        if (owedMs > 0) start(Math.min(owedMs, leftMs))
        else expire()
      }, leftMs)
      if (!keepsAlive) timer.unref()
    }
    start(ms)
    return () => clearTimeout(timer)
  }

  abortAfter(ms: number): AbortSignal {
    const controller = new AbortController()
    const message = 'The operation was aborted due to timeout'
    this.startTimer(() => controller.abort(new DOMException(message, 'TimeoutError')), ms, false)
    return controller.signal
  }

  logIn<T extends Expiring>(key: string, load: () => Promise<T>): Promise<T> {
    const known = this.#logins.get(key)
    // One key always stands for the same kind of login.
    if (known !== undefined && Date.now() < known.until) return known.result as Promise<T>
    const login = { result: this.#stopDuring(load), until: Number.POSITIVE_INFINITY }
    this.#logins.set(key, login)
    login.result.then(
      ({ expiration }) => {
        if (expiration) login.until = expiration.getTime() - RENEW_BEFORE_MS
      },
      (thrown: unknown) => {
        const isLasting = thrown instanceof AdmissionError && thrown.code === 'CONFIG_INVALID'
        login.until = isLasting ? Date.now() + FAILURE_TTL_MS : 0
      },
    )
    return login.result
  }

  async #stopDuring<T>(load: () => Promise<T>): Promise<T> {
    if (this.#pending++ === 0) this.#stoppedAt = performance.now()
    try {
      const result = await atMost(this.#insideLogin.run(true, load), LOGIN_TIMEOUT_MS)
      if (result !== undefined) return result
      const message = `the AWS login did not finish in ${LOGIN_TIMEOUT_MS / 1000} s: run \`aws sts get-caller-identity\` to see what it waits for`
      throw new AdmissionError('CONFIG_INVALID', message)
    } finally {
      if (--this.#pending === 0) {
        this.#stoppedMs += performance.now() - this.#stoppedAt
        // While it is enabled, it slows every promise down.
        this.#insideLogin.disable()
      }
    }
  }

  #getStoppedMs(): number {
    return this.#stoppedMs + (this.#pending > 0 ? performance.now() - this.#stoppedAt : 0)
  }
}
