import { AdmissionError } from '../errors.ts'
import { MIB } from '../limits/units.ts'
import type { CallContext } from './fetch.ts'

/** The slowest download of an attestation that is waited for, bytes per millisecond: 8 Mbit/s. */
const ATTESTATION_BYTES_PER_MS = 1000

/**
 * The bytes of attestations that one review may download. They are counted apart from other
 * responses, being a thousand times as large, and by their descriptors, so before they are fetched.
 */
export class AttestationBudget {
  readonly maxBytes: number
  #bytes = 0

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes
  }

  /**
   * The context in which to download so many bytes. Throws `REGISTRY_TOO_LARGE` for an attestation
   * that never fits, and `REGISTRY_BUDGET_SPENT` for one that does not fit beside the others.
   */
  reserve(size: number, context: CallContext): CallContext {
    if (!(size <= this.maxBytes)) {
      const message = `the attestation has ${size} bytes, over the limit of ${this.maxBytes / MIB} MiB`
      throw new AdmissionError('REGISTRY_TOO_LARGE', message)
    }
    if (this.#bytes + size > this.maxBytes) {
      const message = `the attestations of this request together exceed the limit of ${this.maxBytes / MIB} MiB`
      throw new AdmissionError('REGISTRY_BUDGET_SPENT', message)
    }
    this.#bytes += size
    return {
      ...context,
      onBytes: () => undefined,
      extraMs: Math.floor(size / ATTESTATION_BYTES_PER_MS),
    }
  }
}
