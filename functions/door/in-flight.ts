import type { ClusterConfig } from '#functions/deployment/config.ts'

/** An in-flight review. `endsAt` is its deadline in epoch milliseconds. */
interface Review {
  endsAt: number
}

/**
 * Counts in-flight reviews for clusters with a concurrency limit, and holds no request data. A
 * platform may drop a request silently when the caller disconnects, so reviews past their deadline
 * are treated as finished.
 */
export class InFlightReviews {
  readonly #reviews = new Map<ClusterConfig, Set<Review>>()

  /** Takes a slot and returns its release function. Undefined if the cluster is at its limit. */
  enter(cluster: ClusterConfig, now: number, endsAt: number): (() => void) | undefined {
    const most = cluster.limits?.concurrentReviews
    if (most === undefined) return () => undefined
    const reviews = this.#reviews.get(cluster) ?? new Set()
    this.#reviews.set(cluster, reviews)
    if (reviews.size >= most) {
      for (const each of reviews) if (each.endsAt <= now) reviews.delete(each)
    }
    if (reviews.size >= most) return undefined
    const review: Review = { endsAt }
    reviews.add(review)
    return () => void reviews.delete(review)
  }
}
