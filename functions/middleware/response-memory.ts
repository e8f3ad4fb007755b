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

/**
 * A review stops waiting this long before its deadline, milliseconds: a large response takes that
 * long, and the review can still say why it failed.
 */
const GIVE_UP_MS = 1000

interface Review {
  /** When the API server stops waiting, epoch milliseconds. */
  endsAt: number
}

interface Claim<R> {
  review: R
  bytes: number
  /** Claims with the same key are for the same bytes. */
  key: string | undefined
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
  async reserve(review: R, bytes: number, key?: string): Promise<Reservation> {
    const claim = { review, bytes, key }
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
      if (this.#exempt !== undefined || this.#findMostUrgent() !== review) return false
      this.#exempt = review
    }
    this.#granted.add(claim)
    return true
  }

  #countWith(claim: Claim<R>): number {
    const counted = new Map<unknown, number>()
    for (const each of [...this.#granted, claim]) {
      if (each.review !== this.#exempt) counted.set(each.key ?? each, each.bytes)
    }
    return [...counted.values()].reduce((total, bytes) => total + bytes, 0)
  }

  /** The waiting review with the earliest deadline, which has usually come first and holds most. */
  #findMostUrgent(): R | undefined {
    let found: R | undefined
    for (const { review } of this.#waiting) {
      if (found === undefined || review.endsAt < found.endsAt) found = review
    }
    return found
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
