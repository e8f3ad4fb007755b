import type { AppliedReason } from '#shared/engine/types.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { isReasonList } from './event-guard.ts'
import { isFinding } from './fold.ts'

/**
 * How many reviews may separate a decision line from its events. A function writes them together,
 * so only other instances' lines come between them.
 */
export const REPORT_PAIRING_REVIEWS = 1000

/** The lines of one review that were read so far. */
interface PairedReview {
  reasons?: readonly AppliedReason[]
  waiting: PolicyEvent[]
}

/**
 * Earlier releases logged reasons only in the `decision` line. This copies them to the events of
 * the same review. Either may come first, because Logs Insights lists the newest line first.
 */
export class OlderEvents {
  readonly #emit: (event: PolicyEvent) => void
  /** The oldest comes first. */
  readonly #reviews = new Map<string, PairedReview>()

  constructor(emit: (event: PolicyEvent) => void) {
    this.#emit = emit
  }

  addEvent(event: PolicyEvent): void {
    const { sealed, cached, live } = event.checks
    if (event.reasons !== undefined || !isFinding(event) || sealed + cached + live === 0) {
      this.#emit(event)
      return
    }
    const review = this.#reviewOf(event.cluster, event.phase, event.uid)
    review.waiting.push(event)
    // Reviews that are sent by hand can all have one uid.
    if (review.reasons || review.waiting.length >= REPORT_PAIRING_REVIEWS) this.#release(review)
  }

  addDecision({ cluster, phase, uid, reasons }: Readonly<Record<string, unknown>>): void {
    if (typeof cluster !== 'string' || typeof phase !== 'string' || typeof uid !== 'string') return
    if (!isReasonList(reasons) || reasons.length === 0) return
    const review = this.#reviewOf(cluster, phase, uid)
    review.reasons = reasons
    this.#release(review)
  }

  /** Passes on the events whose decision line never came. */
  end(): void {
    for (const review of this.#reviews.values()) this.#release(review)
  }

  #reviewOf(...identity: string[]): PairedReview {
    const key = JSON.stringify(identity)
    const review = this.#reviews.get(key) ?? { waiting: [] }
    this.#reviews.set(key, review)
    for (const [oldest, forgotten] of this.#reviews) {
      if (this.#reviews.size <= REPORT_PAIRING_REVIEWS) break
      this.#reviews.delete(oldest)
      this.#release(forgotten)
    }
    return review
  }

  #release({ reasons, waiting }: PairedReview): void {
    for (const event of waiting.splice(0)) {
      this.#emit(reasons ? { ...event, reasons: getReasons(event, reasons) } : event)
    }
  }
}

/**
 * A decision line has the reasons of all its policies. During a key rotation it also has those of
 * images that passed by the other key, which are left out if anything else explains the failure.
 */
function getReasons({ images }: PolicyEvent, all: readonly AppliedReason[]): AppliedReason[] {
  const signers = new Map(images.map(({ image, verifiedBy }) => [image, verifiedBy]))
  const own = all.filter(({ image }) => signers.has(image))
  const unverified = own.filter(
    ({ image, attestation }) => attestation !== undefined || signers.get(image)?.length === 0,
  )
  const chosen = unverified.length > 0 ? unverified : own
  return [...new Map(chosen.map((each) => [JSON.stringify(each), each])).values()]
}
