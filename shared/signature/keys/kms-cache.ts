import { Cache } from '../../cache.ts'
import { type AdmissionError, toAdmissionError } from '../../errors.ts'
import { getLeadMs } from '../../read-ahead.ts'
import { type ShareFetch, shareFetches } from '../../sharing.ts'
import type { ServiceCall } from './kms-service.ts'

/** A KMS public key, milliseconds: key material never changes in place; an alias or a disabled key may. */
export const KMS_KEY_TTL_MS = 300_000

/** A KMS refusal, milliseconds: short, so that a grant takes effect soon. */
export const KMS_REFUSAL_TTL_MS = 30_000

/**
 * How long an expired KMS public key is still used while KMS throttles or is down, milliseconds.
 */
export const KMS_STALE_MS = 600_000

/** KMS is left alone this long after it failed while a stale key serves, milliseconds: an outage must not slow every request. */
export const KMS_STALE_RETRY_MS = 5000

/** An answer of a key service. Times are epoch milliseconds. */
export interface Cached<T> {
  value: T
  fetchedAt: number
  staleUntil: number
  /** Set if the last attempt to fetch it again has failed. */
  outage?: { error: AdmissionError; retryAt: number }
}

/**
 * Caches the answers of key services: a value for five minutes, a refusal for half a minute. A
 * stale value is used only while its service is throttling or unreachable, never after a refusal,
 * and never past its own `expiresAt`.
 */
export class KmsCache<T extends { expiresAt?: number }> {
  readonly #now: () => number
  readonly #share: ShareFetch
  readonly #cache = new Cache<Cached<T> | { refusal: AdmissionError }>()
  /** In-flight fetches by request signal, so that a request waits for each only once. */
  readonly #inFlight = new WeakMap<AbortSignal, Map<string, Promise<Cached<T>>>>()
  /** Requests made so far. */
  calls = 0

  constructor(now: () => number, sharesQuestions?: boolean) {
    this.#now = now
    this.#share = shareFetches(sharesQuestions)
  }

  /** Throws as `ServiceCall.fetch` does. */
  async get(
    at: ServiceCall<T>,
    signal: AbortSignal,
    maxAgeMs = KMS_KEY_TTL_MS,
  ): Promise<Cached<T>> {
    const now = this.#now()
    const known = this.#cache.get(at.id, now)
    if (known !== undefined) {
      if ('refusal' in known) throw known.refusal
      const dueAt = known.fetchedAt + maxAgeMs - getLeadMs(signal)
      if (now < Math.max(dueAt, known.outage?.retryAt ?? 0)) return known
    }
    const inFlight = this.#inFlight.get(signal) ?? new Map<string, Promise<Cached<T>>>()
    this.#inFlight.set(signal, inFlight)
    const refresh = () => this.#refresh(at, known, signal)
    const shared =
      inFlight.get(at.id) ??
      this.#share(at.id, signal, refresh).finally(() => inFlight.delete(at.id))
    inFlight.set(at.id, shared)
    return shared
  }

  /**
   * Converts to an AdmissionError. A refusal replaces the cached value, so that the value is not
   * served stale in a later outage.
   */
  noteRefusal(at: ServiceCall<T>, thrown: unknown): AdmissionError {
    const error = toAdmissionError(thrown, at.name)
    if (isRefusal(error)) {
      this.#cache.set(at.id, { refusal: error }, this.#now() + KMS_REFUSAL_TTL_MS)
    }
    return error
  }

  async #refresh(
    at: ServiceCall<T>,
    before: Cached<T> | undefined,
    signal: AbortSignal,
  ): Promise<Cached<T>> {
    try {
      this.calls++
      const value = await at.fetch(signal)
      const fetchedAt = this.#now()
      const limit = fetchedAt + KMS_KEY_TTL_MS + KMS_STALE_MS
      const entry = { value, fetchedAt, staleUntil: Math.min(limit, value.expiresAt ?? limit) }
      this.#cache.set(at.id, entry, entry.staleUntil)
      return entry
    } catch (thrown) {
      if (getLeadMs(signal) > 0) {
        // A ping's failure is not cached, so the next review calls the service itself. A refused
        // key is dropped, so that the review cannot fall back on it.
        if (isRefusal(toAdmissionError(thrown, at.name))) this.#cache.delete(at.id)
        throw thrown
      }
      const error = this.noteRefusal(at, thrown)
      const now = this.#now()
      // Another request may have been refused, or answered, while this one waited.
      const latest = before && this.#cache.get(at.id, now)
      if (error.code !== 'KMS_UNAVAILABLE' || latest === undefined) throw error
      if ('refusal' in latest) throw latest.refusal
      const stale = { ...latest, outage: { error, retryAt: now + KMS_STALE_RETRY_MS } }
      this.#cache.set(at.id, stale, stale.staleUntil)
      return stale
    }
  }
}

function isRefusal({ code }: AdmissionError): boolean {
  return code === 'KMS_REFUSED' || code === 'KEY_INVALID'
}
