import pLimit, { type LimitFunction } from 'p-limit'
import type { Bytes } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import { MAX_CONCURRENT_CALLS, MAX_SESSION_BYTES } from '../limits/registry.ts'
import { MIB } from '../limits/units.ts'
import type { CircuitBreaker } from './circuit-breaker.ts'
import type { CallContext } from './fetch.ts'
import type { Descriptor } from './types.ts'

interface BudgetOptions {
  signal: AbortSignal
  breaker: CircuitBreaker | undefined
  tries?: number
  maxAttestationBytes: number
}

/** The slowest download of an attestation that is waited for, bytes per millisecond: 8 Mbit/s. */
const ATTESTATION_BYTES_PER_MS = 1000

/** The call and byte budget shared by all sessions of one request. */
export class SessionBudget {
  readonly context: CallContext
  readonly attestations: AttestationBudget
  calls = 0
  #bytes = 0
  readonly #options: BudgetOptions

  constructor(options: BudgetOptions, whole?: SessionBudget) {
    const { signal, breaker, tries, maxAttestationBytes } = options
    this.#options = options
    this.attestations = whole?.attestations ?? new AttestationBudget(maxAttestationBytes)
    // Made on first use: most reviews are answered from memory.
    let limit: LimitFunction | undefined
    this.context = {
      signal,
      tries,
      limit: (run) => {
        limit ??= pLimit(MAX_CONCURRENT_CALLS)
        return limit(run)
      },
      onRequest: () => {
        this.#spend(0)
        this.calls++
        if (whole !== undefined) whole.calls++
      },
      onBytes: (count) => this.#spend(count),
      ...(breaker && { breaker }),
    }
  }

  /**
   * A budget with connections and bytes of its own, whose calls count here too. Attestations stay
   * in this one, since their limit is what the memory of an instance allows.
   */
  split(): SessionBudget {
    return new SessionBudget(this.#options, this)
  }

  /**
   * An exhausted budget is not a content error: one huge image must not make others look unsigned.
   */
  #spend(bytes: number): void {
    this.#bytes += bytes
    if (this.#bytes <= MAX_SESSION_BYTES) return
    throw new AdmissionError(
      'REGISTRY_BUDGET_SPENT',
      `registries sent more than ${MAX_SESSION_BYTES} bytes for one review`,
    )
  }
}

/**
 * The bytes of attestations that one review may download. They are counted apart from other
 * responses, being a thousand times as large, and by their descriptors, so before they are fetched.
 */
class AttestationBudget {
  readonly maxBytes: number
  /** By digest and size: the downloads that have not failed, and what the first one got. */
  readonly #reservations = new Map<string, { downloads: number; bytes?: Bytes }>()
  #bytes = 0

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /**
   * Downloads an attestation, which counts once however many sources or logins are asked for it,
   * and not at all once each has failed. Throws `REGISTRY_TOO_LARGE` for an attestation that never
   * fits, and `REGISTRY_BUDGET_SPENT` for one that does not fit beside the others.
   */
  async download(
    { digest, size }: Descriptor,
    context: CallContext,
    read: (context: CallContext) => Promise<Bytes>,
  ): Promise<Bytes> {
    const key = `${digest} ${size}`
    const reservation = this.#reservations.get(key) ?? { downloads: 0 }
    if (reservation.downloads === 0) this.#reserve(size)
    this.#reservations.set(key, reservation)
    reservation.downloads++
    try {
      const extraMs = Math.floor(size / ATTESTATION_BYTES_PER_MS)
      const bytes = await read({ ...context, onBytes: () => undefined, extraMs })
      // Only one copy was counted, so only one is kept.
      reservation.bytes ??= bytes
      return reservation.bytes
    } catch (thrown) {
      if (--reservation.downloads === 0) this.#bytes -= size
      throw thrown
    }
  }

  #reserve(size: number): void {
    if (!(size <= this.maxBytes)) {
      const message = `the attestation has ${size} bytes, over the limit of ${this.maxBytes / MIB} MiB`
      throw new AdmissionError('REGISTRY_TOO_LARGE', message)
    }
    if (this.#bytes + size > this.maxBytes) {
      const message = `the attestations of this request together exceed the limit of ${this.maxBytes / MIB} MiB`
      throw new AdmissionError('REGISTRY_BUDGET_SPENT', message)
    }
    this.#bytes += size
  }
}
