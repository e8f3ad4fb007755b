import { AdmissionError } from '#shared/errors.ts'
import { DEADLINE_RESERVE_MS } from '#shared/limits/review.ts'
import { MIB } from '#shared/limits/units.ts'
import type { Reservation } from '#shared/ports.ts'

/** The memory for large responses, as a share of that for the reviews themselves. */
const RESPONSE_MEMORY_SHARE = 1 / 2

/**
 * How often a waiting review looks for room, milliseconds. It has a timer of its own, because on
 * Workers one request may not wake another.
 */
const LOOK_AGAIN_MS = 20

/** A review stops waiting this long before its deadline, so that it can say why, milliseconds. */
const GIVE_UP_MS = 200

interface Review {
  /** When the API server stops waiting, epoch milliseconds. */
  endsAt: number
}

interface Claim<R> {
  review: R
  bytes: number
}

/**
 * The memory of an instance for large responses, such as lists and attestations, and for what is
 * parsed from them. A review that finds no room waits.
 *
 * One review at a time is exempt, and bounded only by the limits of a single review. So whatever
 * fits an idle instance gets its turn, and reviews that each hold a part never wait for each other
 * in a circle.
 */
export class ResponseMemory<R extends Review> {
  readonly #now: () => number
  readonly #maxBytes: number
  readonly #isInFlight: (review: R) => boolean
  readonly #granted = new Set<Claim<R>>()
  readonly #waiting = new Set<Claim<R>>()
  #exempt: R | undefined

  constructor(now: () => number, reviewMemoryBytes: number, isInFlight: (review: R) => boolean) {
    this.#now = now
    this.#maxBytes = reviewMemoryBytes * RESPONSE_MEMORY_SHARE
    this.#isInFlight = isInFlight
  }

  /** Throws `TOO_MANY_REVIEWS` if there is no room before the review's deadline. */
  async reserve(review: R, bytes: number): Promise<Reservation> {
    const claim = { review, bytes }
    this.#waiting.add(claim)
    try {
      while (!this.#grant(claim)) {
        const leftMs = review.endsAt - DEADLINE_RESERVE_MS - this.#now()
        if (leftMs <= GIVE_UP_MS || !this.#isInFlight(review)) throw this.#full()
        await new Promise((resolve) => setTimeout(resolve, LOOK_AGAIN_MS))
      }
    } finally {
      this.#waiting.delete(claim)
    }
    return {
      shrink: (kept) => {
        claim.bytes = Math.min(claim.bytes, kept)
        if (kept === 0) this.#granted.delete(claim)
      },
    }
  }

  #grant(claim: Claim<R>): boolean {
    this.#forgetEnded()
    if (!this.#waiting.has(claim)) return false
    const { review } = claim
    if (review !== this.#exempt && this.#countWith(claim) > this.#maxBytes) {
      const [longestWaiting] = this.#waiting
      if (this.#exempt !== undefined || longestWaiting?.review !== review) return false
      this.#exempt = review
    }
    this.#granted.add(claim)
    return true
  }

  #countWith(claim: Claim<R>): number {
    let total = claim.bytes
    for (const { review, bytes } of this.#granted) if (review !== this.#exempt) total += bytes
    return total
  }

  #forgetEnded(): void {
    const now = this.#now()
    const hasEnded = (review: R) => review.endsAt <= now || !this.#isInFlight(review)
    if (this.#exempt !== undefined && hasEnded(this.#exempt)) this.#exempt = undefined
    for (const claims of [this.#granted, this.#waiting]) {
      for (const claim of claims) if (hasEnded(claim.review)) claims.delete(claim)
    }
  }

  #full(): AdmissionError {
    return new AdmissionError(
      'TOO_MANY_REVIEWS',
      `this instance is at its memory limit of ${Math.ceil(this.#maxBytes / MIB)} MiB for lists and attestations, and other reviews left no room in time; try again`,
    )
  }
}
