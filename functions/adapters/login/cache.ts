import { Cache } from '#shared/cache.ts'
import { AdmissionError } from '#shared/errors.ts'
import { MAX_KEPT_TOKENS, MAX_REGISTRY_TOKEN_TTL_MS } from '#shared/limits/registry.ts'
import type { RegistryCredential } from '#shared/ports.ts'
import { getLeadMs } from '#shared/read-ahead.ts'
import { type ShareFetch, shareFetches } from '#shared/sharing.ts'
import { isRefusedLogin } from './codes.ts'

/**
 * Cloud credentials are renewed this long before they expire, milliseconds, because registry tokens
 * are still requested with them.
 */
export const RENEW_BEFORE_EXPIRY_MS = 60_000

/**
 * How long a provider's refusal is cached, milliseconds. It is short, so new permissions apply
 * soon.
 */
export const REFUSAL_TTL_MS = 10_000

/** A credential and its expiry in epoch milliseconds. */
export interface ExpiringCredential {
  credential: RegistryCredential
  expiresAt: number
}

/**
 * Caches the cloud credentials of one instance. In-flight lookups are shared within a request,
 * and on a server across requests. A refusal is cached briefly, since an immediate retry would
 * only fill the provider's log. Outages are not cached.
 */
export class CredentialCache {
  readonly #now: () => number
  readonly #share: ShareFetch
  readonly #settled = new Cache<RegistryCredential | AdmissionError>(MAX_KEPT_TOKENS)
  /** Keyed by the request's signal, so entries are collected with the request. */
  readonly #inFlight = new WeakMap<AbortSignal, Map<string, Promise<RegistryCredential>>>()

  constructor(now: () => number, sharesQuestions?: boolean) {
    this.#now = now
    this.#share = shareFetches(sharesQuestions)
  }

  /** Returns the cached credential, or calls `obtain`. */
  async get(
    key: string,
    signal: AbortSignal,
    obtain: () => Promise<ExpiringCredential>,
  ): Promise<RegistryCredential> {
    const known = this.#settled.get(key, this.#now(), getLeadMs(signal))
    if (known instanceof AdmissionError) throw known
    if (known !== undefined) return known
    const calls = this.#inFlight.get(signal) ?? new Map<string, Promise<RegistryCredential>>()
    this.#inFlight.set(signal, calls)
    const call = calls.get(key) ?? this.#share(key, signal, () => this.#obtain(key, signal, obtain))
    calls.set(key, call)
    return call
  }

  async #obtain(
    key: string,
    signal: AbortSignal,
    obtain: () => Promise<ExpiringCredential>,
  ): Promise<RegistryCredential> {
    const requestedAt = this.#now()
    try {
      const { credential, expiresAt } = await obtain()
      const longest = requestedAt + MAX_REGISTRY_TOKEN_TTL_MS
      this.#settled.set(key, credential, Math.min(expiresAt - RENEW_BEFORE_EXPIRY_MS, longest))
      return credential
    } catch (thrown) {
      // A refusal during a ping is not cached, because it would replace a credential that still
      // works.
      if (isRefusedLogin(thrown) && getLeadMs(signal) === 0) {
        this.#settled.set(key, thrown, this.#now() + REFUSAL_TTL_MS)
      }
      throw thrown
    }
  }
}
