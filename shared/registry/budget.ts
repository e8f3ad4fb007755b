import pLimit, { type LimitFunction } from 'p-limit'
import { AdmissionError } from '../errors.ts'
import { MAX_CONCURRENT_CALLS, MAX_SESSION_BYTES } from '../limits/registry.ts'
import { AttestationBudget } from './attestation-budget.ts'
import type { CircuitBreaker } from './circuit-breaker.ts'
import type { CallContext } from './fetch.ts'

interface BudgetOptions {
  signal: AbortSignal
  silence: CircuitBreaker | undefined
  tries?: number
  maxAttestationBytes: number
}

/** The call and byte budget shared by all sessions of one request. */
export class SessionBudget {
  readonly context: CallContext
  readonly attestations: AttestationBudget
  calls = 0
  #bytes = 0

  constructor({ signal, silence, tries, maxAttestationBytes }: BudgetOptions) {
    this.attestations = new AttestationBudget(maxAttestationBytes)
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
      },
      onBytes: (count) => this.#spend(count),
      ...(silence && { silence }),
    }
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
