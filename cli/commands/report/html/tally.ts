import { withoutDigests } from '#shared/engine/messages/reporting.ts'
import { isRecord } from '#shared/json.ts'
import { MAX_TALLIED_NAMES, REMEMBERED_REVIEWS } from '#shared/limits/events.ts'
import type { EventImage, PolicyEvent } from '#shared/reports/event.ts'
import { type FoldOptions, getResourceName, matchesFilters } from '../fold.ts'
import { findReasons } from '../reasons.ts'
import {
  createCounts,
  getOutcome,
  type OutcomeCounts,
  pickWorse,
  Recent,
  type ReviewOutcome,
  Rows,
} from './counts.ts'
import { shorten } from './parts.ts'
import { RegistryTimes } from './registries.ts'
import { Timeline } from './timeline.ts'

/** A workload that failed a policy. */
export interface FailingWorkload {
  workload: string
  reviews: number
  /** Epoch milliseconds of `last`. */
  time: number
  last: Pick<PolicyEvent, 'policy' | 'status' | 'operation' | 'action' | 'mode'>
  /** The shortened message: whole messages of so many workloads would not fit into memory. */
  message: string
  /** The first few of the `imageCount` failing images, each with its first few reasons. */
  images: { image: string; reasons: string[] }[]
  imageCount: number
}

/** The most images listed per workload, and reasons per image. */
const FEW = 3

/** The counts of a review so far. Its events arrive one by one, and a later one may be worse. */
interface CountedReview {
  policies: string[]
  outcome: ReviewOutcome
  /** The rows that count it. */
  rows: OutcomeCounts[]
  /** The rows of its images, which have outcomes of their own. */
  images: { counts: OutcomeCounts; outcome: ReviewOutcome }[]
  time: number
  wouldDeny: boolean
}

/** Counts the reviews of a log in bounded memory. The order of events does not matter. */
export class Tally {
  readonly total = createCounts()
  readonly timeline = new Timeline()
  readonly policies = new Rows<OutcomeCounts>()
  readonly clusters = new Rows<OutcomeCounts>()
  readonly images = new Rows<OutcomeCounts>()
  readonly denied = new Rows<FailingWorkload>()
  readonly audited = new Rows<FailingWorkload>()
  /** Admitted reviews that `Deny` would have refused, in all and by policy. */
  wouldDeny = 0
  readonly wouldDenyBy = new Rows<{ reviews: number }>()
  /** From `decision` lines, which say whether a registry was called, and from events. */
  readonly registries = { called: new RegistryTimes(), verified: new RegistryTimes() }
  readonly #filters: FoldOptions
  readonly #reviews = new Recent<CountedReview>(REMEMBERED_REVIEWS)

  constructor(filters: FoldOptions) {
    this.#filters = filters
  }

  add(event: PolicyEvent): void {
    const time = Date.parse(event.time)
    const { cluster, phase, uid, verdict } = event
    if (!matchesFilters(this.#filters, event, time) || event.dryRun) return
    if (verdict === 'deny' && this.#filters.admittedOnly) return
    // The time distinguishes reviews that were sent by hand with the same uid.
    const key = `${cluster} ${phase} ${uid} ${time}`
    if (event.checks.live > 0) {
      const images = event.images.map(({ image }) => image)
      this.registries.verified.add(key, images, event.ms)
    }
    // Mutate denies nothing, and validate evaluates the same object again.
    if (phase === 'mutate') return
    const review = this.#reviews.get(key) ?? this.#begin(key, event, time)
    const variant = `${event.policy} ${event.autogen}`
    if (review.policies.includes(variant)) return
    review.policies.push(variant)
    const outcome = getOutcome(event)
    this.#worsen(review, outcome)
    const policy = this.policies.at(event.policy ?? NO_POLICY, createCounts)
    if (policy) policy[outcome]++
    const failing = outcome === 'admitted' ? [] : findFailingImages(event)
    for (const each of event.images) {
      this.#countImage(each.image, failing.includes(each) ? outcome : 'admitted', review)
    }
    if (outcome === 'denied' || outcome === 'undecided') countWorkload(this.denied, event, failing)
    if (isAudited(event)) {
      this.#audit(event, review)
      countWorkload(this.audited, event, failing)
    }
  }

  addDecision(record: Readonly<Record<string, unknown>>): void {
    const { cluster, phase, uid, calls, ms, images, policies, _aws: metrics } = record
    const hasCalled = isRecord(calls) && typeof calls.registry === 'number' && calls.registry > 0
    if (!hasCalled || typeof ms !== 'number' || typeof cluster !== 'string') return
    if (typeof phase !== 'string' || typeof uid !== 'string') return
    if (record.dryRun || (record.verdict === 'deny' && this.#filters.admittedOnly)) return
    // Only embedded metrics give a decision line a time.
    const stamp = isRecord(metrics) ? metrics.Timestamp : undefined
    const time = typeof stamp === 'number' ? stamp : Number.NEGATIVE_INFINITY
    const named = [undefined, ...getTexts(policies, 'policy')]
    if (!named.some((policy) => matchesFilters(this.#filters, { cluster, policy }, time))) return
    this.registries.called.add(`${cluster} ${phase} ${uid} ${ms}`, getTexts(images, 'image'), ms)
  }

  #begin(key: string, event: PolicyEvent, time: number): CountedReview {
    const review: CountedReview = {
      policies: [],
      outcome: 'admitted',
      rows: [],
      images: [],
      time,
      wouldDeny: false,
    }
    this.#reviews.set(key, review)
    this.timeline.at(time).admitted++
    countIn(this.total, review)
    countIn(this.clusters.at(event.cluster, createCounts), review)
    return review
  }

  #worsen(review: CountedReview, outcome: ReviewOutcome): void {
    const worse = pickWorse(review.outcome, outcome)
    if (worse === review.outcome) return
    for (const counts of [...review.rows, this.timeline.at(review.time)]) {
      counts[review.outcome]--
      counts[worse]++
    }
    review.outcome = worse
  }

  /** Counts an image once per review, with its worst outcome under any policy. */
  #countImage(image: string, outcome: ReviewOutcome, review: CountedReview): void {
    // Passing images must not crowd out failing ones.
    const room = outcome === 'admitted' ? MAX_TALLIED_NAMES / 2 : MAX_TALLIED_NAMES
    const counts = this.images.at(shortenImage(image), createCounts, room)
    if (counts === undefined) return
    const known = review.images.find((each) => each.counts === counts)
    if (known === undefined) {
      review.images.push({ counts, outcome })
      counts[outcome]++
      return
    }
    counts[known.outcome]--
    known.outcome = pickWorse(known.outcome, outcome)
    counts[known.outcome]++
  }

  #audit({ policy = NO_POLICY }: PolicyEvent, review: CountedReview): void {
    if (!review.wouldDeny) this.wouldDeny++
    review.wouldDeny = true
    const byPolicy = this.wouldDenyBy.at(policy, () => ({ reviews: 0 }))
    if (byPolicy) byPolicy.reviews++
  }
}

function countWorkload(
  rows: Rows<FailingWorkload>,
  event: PolicyEvent,
  failing: readonly EventImage[],
): void {
  const { cluster, resource, policy = NO_POLICY, status, operation, action, mode } = event
  // The Pods of one controller are one workload.
  const name = resource.generateName ? `${resource.generateName}*` : getResourceName(event)
  const workload = [cluster, resource.namespace, resource.kind, name].filter(Boolean).join('/')
  const latest = {
    time: Date.parse(event.time),
    last: { policy, status, operation, action, mode },
    message: shorten(withoutDigests(event.message ?? '')),
    images: failing.slice(0, FEW).map(({ image }) => ({
      image: shortenImage(image),
      reasons: findReasons(event, image).slice(0, FEW).map(shorten),
    })),
    imageCount: failing.length,
  }
  const row = rows.at(`${policy} ${workload}`, () => ({ workload, reviews: 0, ...latest }))
  if (row === undefined) return
  row.reviews++
  if (latest.time > row.time) Object.assign(row, latest)
}

const NO_POLICY = '(before any policy)'

/** Admitted only because of `Audit`, `Warn` or a cluster in audit mode. */
function isAudited({ verdict, status, action }: PolicyEvent): boolean {
  return verdict === 'allow' && (status === 'fail' || status === 'error') && action !== 'deny'
}

function countIn(counts: OutcomeCounts | undefined, review: CountedReview): void {
  if (counts === undefined) return
  counts[review.outcome]++
  review.rows.push(counts)
}

/** Shortens an image to its tag, or else to the start of its digest. */
function shortenImage(image: string): string {
  const at = image.indexOf('@')
  if (at < 0) return image
  const hasTag = image.lastIndexOf(':', at) > image.lastIndexOf('/', at)
  return image.slice(0, hasTag ? at : at + '@sha256:'.length + 12)
}

function getTexts(list: unknown, member: string): string[] {
  const values = Array.isArray(list) ? list.map((item) => isRecord(item) && item[member]) : []
  return values.filter((value) => typeof value === 'string')
}

/**
 * Finds the images that caused a finding: those with a reason, else those that its message names,
 * else the unverified ones, else all of them.
 */
function findFailingImages({ images, reasons = [], message = '' }: PolicyEvent): EventImage[] {
  const words = new Set(message.split(/[.:]?(?:[\s,;"'()[\]]|$)/))
  const candidates = [
    images.filter(({ image }) => reasons.some((each) => each.image === image)),
    images.filter(({ image }) => words.has(image)),
    images.filter(({ verifiedBy }) => verifiedBy.length === 0),
  ]
  return candidates.find((some) => some.length > 0) ?? images
}
