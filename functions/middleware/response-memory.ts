import { Cache } from '#shared/cache.ts'
import { AdmissionError } from '#shared/errors.ts'
import { ATTESTATION_BYTES_PER_MS, UNRESPONSIVE_AFTER_MS } from '#shared/limits/registry.ts'
import {
  DEADLINE_RESERVE_MS,
  MAX_TIMEOUT_SECONDS,
  REVIEW_MEMORY_SHARE,
} from '#shared/limits/review.ts'
import { MIB } from '#shared/limits/units.ts'
import type { Download, LogPort, Reservation } from '#shared/ports.ts'
import { sleep } from '#shared/timeout.ts'

/** The memory for large responses, as a share of that for the reviews themselves. */
const RESPONSE_MEMORY_SHARE = 1 / 2

/** What one cluster's downloads from one host may hold until they are complete, as a share of what is left to them. */
const HOST_SHARE = 1 / 2

/**
 * How often a review looks for room, or whether it is in the way, milliseconds. It has a timer of
 * its own, because on Workers one request may not wake another.
 */
const LOOK_AGAIN_MS = 20

/**
 * A review stops waiting this long before its deadline, milliseconds: a large response takes that
 * long, and the review can still say why it failed.
 */
const GIVE_UP_MS = 1000

/** How long a host's stall is remembered, milliseconds: as long as another review can have the turn. */
const STALLED_FOR_MS = MAX_TIMEOUT_SECONDS * 1000

/** The holders that one log line names. */
const MAX_LOGGED_HOLDERS = 5

interface Review {
  cluster: string
  /** When the API server stops waiting, epoch milliseconds. */
  endsAt: number
  /** The host of its last large download. */
  host?: string
  /** Ends its calls, so that it is answered. */
  cancel(reason: AdmissionError): void
}

interface Claim<R> extends Partial<Download> {
  review: R
  bytes: number
  /** True until its download is over. Bytes do not tell, since a body may stay open or begin again. */
  isOpen: boolean
  /** True once its host has completed another download during its wait. */
  isOvertaken?: boolean
  /** The number of changes when it last found no room. */
  triedAt?: number
}

interface Turn<R> {
  review: R
  /** How much longer it may go without news, milliseconds. */
  patienceMs: number
  isWatched?: boolean
}

interface Options<R> {
  now: () => number
  log: LogPort | undefined
  reviewMemoryBytes: number
  isInFlight(review: R): boolean
}

/**
 * The memory of an instance for large responses, such as lists and attestations, and for what is
 * parsed from them. Each cluster and each host has a share, and a review that finds no room waits.
 *
 * One review at a time has the turn, in which only the limits of a single review bound it. So
 * whatever fits an idle instance gets through, and reviews that each hold a part never wait for each
 * other in a circle. The clusters take turns, and a review that has stalled gives its turn up.
 */
export class ResponseMemory<R extends Review> {
  readonly #options: Options<R>
  readonly #maxBytes: number
  readonly #granted = new Set<Claim<R>>()
  readonly #waiting = new Set<Claim<R>>()
  /** The number of the last turn of each cluster, and of each of its hosts. */
  readonly #lastTurns = new Cache<number>()
  /** The hosts of each cluster whose download has stalled in its turn, until they complete one. */
  readonly #stalled = new Cache<true>()
  /** Counts what may have made room. Without it, a burst's waiting reviews would take the whole thread. */
  #changes = 0
  #turns = 0
  #turn: Turn<R> | undefined

  constructor(options: Options<R>) {
    this.#options = options
    this.#maxBytes = options.reviewMemoryBytes * RESPONSE_MEMORY_SHARE
  }

  /** Throws `TOO_MANY_REVIEWS` if there is no room before the review's deadline. */
  async reserve(review: R, bytes: number, download?: Download): Promise<Reservation> {
    const claim: Claim<R> = { ...download, review, bytes, isOpen: download !== undefined }
    if (download) review.host = download.host
    this.#waiting.add(claim)
    try {
      while (!this.#grant(claim)) {
        const leftMs = review.endsAt - DEADLINE_RESERVE_MS - this.#options.now()
        if (leftMs <= GIVE_UP_MS || this.#hasEnded(review)) throw this.#refuse(review)
        await sleep(LOOK_AGAIN_MS)
      }
    } finally {
      this.#waiting.delete(claim)
    }
    return {
      arrive: (count) => this.#arrive(claim, count),
      shrink: (kept) => this.#shrink(claim, kept),
    }
  }

  #grant(claim: Claim<R>): boolean {
    const { review } = claim
    this.#forgetEnded()
    if (this.#hasEnded(review)) return false
    if (review !== this.#turn?.review) {
      if (claim.triedAt === this.#changes) return false
      claim.triedAt = this.#changes
      if (this.#fits(claim)) return this.#take(claim)
      if (this.#turn === undefined && !this.#waitsForOwnHost(claim)) this.#giveTurn()
    }
    const turn = this.#turn
    if (turn?.review !== review) return false
    turn.patienceMs = UNRESPONSIVE_AFTER_MS
    if (!turn.isWatched) void this.#watch(turn)
    return this.#take(claim)
  }

  #take(claim: Claim<R>): true {
    this.#granted.add(claim)
    // Those who wait for the same bytes now need no room.
    if (claim.key !== undefined) this.#changes++
    return true
  }

  #shrink(claim: Claim<R>, kept: number): void {
    if (claim.isOpen && kept > 0) {
      this.#stalled.delete(nameHost(claim.review.cluster, claim.host))
      for (const each of this.#waiting) each.isOvertaken ||= isSameDownloadHost(each, claim)
    }
    claim.isOpen = false
    claim.bytes = Math.min(claim.bytes, kept)
    if (kept === 0) this.#granted.delete(claim)
    this.#changes++
  }

  /** A share is a part of what the others leave, so some room is always left for one more. */
  #fits(claim: Claim<R>): boolean {
    const all = [...this.#granted, claim].filter(({ review }) => review !== this.#turn?.review)
    const isWithin = (share: number, own: Claim<R>[]) =>
      count(own) <= (this.#maxBytes - count(all) + count(own)) * share
    const ofCluster = all.filter(({ review }) => review.cluster === claim.review.cluster)
    const ofHost = ofCluster.filter((each) => isSameDownloadHost(each, claim))
    return isWithin(REVIEW_MEMORY_SHARE, ofCluster) && isWithin(HOST_SHARE, ofHost)
  }

  /**
   * A download that only has to wait for those of its own host leaves the turn to the others, unless
   * that host delivers: a stream of small downloads would keep it waiting for ever.
   */
  #waitsForOwnHost(claim: Claim<R>): boolean {
    if (claim.isOvertaken || claim.bytes > this.#maxBytes * HOST_SHARE) return false
    for (const each of this.#granted) if (isSameDownloadHost(each, claim)) return true
    return false
  }

  #listWantingTurn(): R[] {
    // A review that the platform has dropped does not remove its own claim.
    for (const claim of this.#waiting) if (this.#hasEnded(claim.review)) this.#waiting.delete(claim)
    return [...this.#waiting]
      .filter((claim) => !this.#waitsForOwnHost(claim))
      .map(({ review }) => review)
  }

  /** First the cluster and host whose last turn is longest ago, and then the earliest deadline. */
  #giveTurn(): void {
    const getLast = (key: string) => this.#lastTurns.get(key, 0) ?? 0
    const [next] = this.#listWantingTurn()
      .map((review) => ({ review, last: listKeys(review).map(getLast) }))
      .sort(
        (
          { review: a, last: [ofA = 0, ofHostA = 0] },
          { review: b, last: [ofB = 0, ofHostB = 0] },
        ) => ofA - ofB || ofHostA - ofHostB || a.endsAt - b.endsAt,
      )
    if (next === undefined) return
    this.#turns++
    for (const key of listKeys(next.review))
      this.#lastTurns.set(key, this.#turns, Number.POSITIVE_INFINITY)
    this.#turn = { review: next.review, patienceMs: UNRESPONSIVE_AFTER_MS }
    this.#changes++
  }

  /** Counts looks and not the clock's time, in which the thread may have been too busy to read. */
  async #watch(turn: Turn<R>): Promise<void> {
    const { review } = turn
    turn.isWatched = true
    while (this.#turn === turn && !this.#hasEnded(review)) {
      turn.patienceMs = Math.max(0, turn.patienceMs - LOOK_AGAIN_MS)
      if (turn.patienceMs === 0 && this.#noteStall(review)) {
        this.#log(review, 'stalled')
        const message =
          'stopped, because it has stalled while other reviews wait for its memory; try again'
        return review.cancel(new AdmissionError('TOO_MANY_REVIEWS', message, CANCELLED))
      }
      await sleep(LOOK_AGAIN_MS)
    }
  }

  /**
   * Returns true if the review is in another's way. One of the same cluster would gain nothing unless
   * it needs another host, and one whose own host hangs must not stop a review that is merely slow.
   */
  #noteStall(review: R): boolean {
    const now = this.#options.now()
    const open = [...this.#granted].filter((each) => each.review === review && each.isOpen)
    for (const { host } of open)
      this.#stalled.set(nameHost(review.cluster, host), true, now + STALLED_FOR_MS)
    return this.#listWantingTurn().some(
      ({ cluster, host }) =>
        (cluster !== review.cluster || open.some((each) => each.host !== host)) &&
        !this.#stalled.get(nameHost(cluster, host), now),
    )
  }

  /** Bytes buy the time that the slowest download may take for them, so a trickle has stalled too. */
  #arrive(claim: Claim<R>, bytes: number): void {
    const turn = this.#turn
    if (turn === undefined) return
    const isShared = (each: Claim<R>) => each.review === turn.review && each.key === claim.key
    if (claim.review === turn.review || (claim.key && [...this.#granted].some(isShared))) {
      const earnedMs = bytes / ATTESTATION_BYTES_PER_MS
      turn.patienceMs = Math.min(turn.patienceMs + earnedMs, UNRESPONSIVE_AFTER_MS)
    }
  }

  #hasEnded(review: R, now = this.#options.now()): boolean {
    return review.endsAt <= now || !this.#options.isInFlight(review)
  }

  #forgetEnded(): void {
    const now = this.#options.now()
    if (this.#turn !== undefined && this.#hasEnded(this.#turn.review, now)) {
      this.#turn = undefined
      this.#changes++
    }
    for (const claim of this.#granted) {
      if (this.#hasEnded(claim.review, now) && this.#granted.delete(claim)) this.#changes++
    }
  }

  /** Whoever reads the denial may belong to another tenant, so only the log names the holders. */
  #refuse(review: R): AdmissionError {
    // A call that has outlived its review has lost nothing.
    if (this.#options.isInFlight(review)) this.#log(review, 'no-room')
    return new AdmissionError(
      'TOO_MANY_REVIEWS',
      `this instance is at its memory limit of ${toMib(this.#maxBytes)} MiB for lists and attestations, and other reviews left no room in time; try again`,
    )
  }

  #log({ cluster, host }: R, reason: 'no-room' | 'stalled'): void {
    const bySource = new Map<string, Claim<R>[]>()
    for (const claim of this.#granted) {
      const key = nameHost(claim.review.cluster, claim.host ?? claim.review.host)
      bySource.set(key, [...(bySource.get(key) ?? []), claim])
    }
    const heldBy = [...bySource.values()]
      .map((claims) => ({
        cluster: claims[0]?.review.cluster,
        host: claims[0]?.host ?? claims[0]?.review.host,
        mib: toMib(count(claims)),
      }))
      .sort((a, b) => b.mib - a.mib)
      .slice(0, MAX_LOGGED_HOLDERS)
    this.#options.log?.({ level: 'warn', event: 'memory', reason, cluster, host, heldBy })
  }
}

/** We have ended the calls ourselves, so `softfail` must not take that for an outage. */
const CANCELLED = { reason: 'cancelled' } as const

const toMib = (bytes: number) => Math.ceil(bytes / MIB)

const nameHost = (cluster: string, host: string | undefined) => `${cluster} ${host}`

const listKeys = ({ cluster, host }: Review) => [cluster, nameHost(cluster, host)]

/** True for two incomplete downloads of one cluster from one host. */
function isSameDownloadHost(a: Claim<Review>, b: Claim<Review>): boolean {
  const isSame = a.host === b.host && a.review.cluster === b.review.cluster
  return isSame && a.isOpen && b.isOpen
}

/** Claims with the same key are for the same bytes. */
function count(claims: readonly Claim<Review>[]): number {
  const counted = new Map(claims.map((each) => [each.key ?? each, each.bytes]))
  return [...counted.values()].reduce((total, bytes) => total + bytes, 0)
}
