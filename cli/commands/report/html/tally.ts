import { isFinal, type PolicyEvent } from '#shared/events/event.ts'
import { isRecord } from '#shared/json.ts'
import { REMEMBERED_REVIEWS } from '#shared/limits/events.ts'
import { type FoldOptions, matchesFilters } from '../fold.ts'
import {
  createCounts,
  getOutcome,
  isAudited,
  NO_POLICY,
  type OutcomeCounts,
  pickWorse,
  Recent,
  type ReviewOutcome,
  Rows,
} from './counts.ts'
import { Findings } from './findings.ts'
import { RegistryTimes } from './registries.ts'
import { Timeline } from './timeline.ts'

/** The counts of a review so far. Its events arrive one by one, and a later one may be worse. */
interface CountedReview {
  policies: string[]
  outcome: ReviewOutcome
  /** The rows that count it. */
  rows: OutcomeCounts[]
  time: number
  wouldDeny: boolean
}

/** Counts the reviews of a log in bounded memory. The order of events does not matter. */
export class Tally {
  readonly total = createCounts()
  readonly timeline = new Timeline()
  readonly policies = new Rows<OutcomeCounts>()
  readonly clusters = new Rows<OutcomeCounts>()
  readonly findings = new Findings()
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
    // Pinning denies nothing, and validate evaluates the same object again.
    if (!isFinal(event)) return
    const review = this.#reviews.get(key) ?? this.#begin(key, event, time)
    const variant = `${event.policyKind} ${event.policy} ${event.autogen}`
    if (review.policies.includes(variant)) return
    review.policies.push(variant)
    const outcome = getOutcome(event)
    this.#worsen(review, outcome)
    const policy = this.policies.at(event.policy ?? NO_POLICY, createCounts)
    if (policy) policy[outcome]++
    this.findings.add(event)
    if (isAudited(event)) this.#audit(event, review)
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

  #audit({ policy = NO_POLICY }: PolicyEvent, review: CountedReview): void {
    if (!review.wouldDeny) this.wouldDeny++
    review.wouldDeny = true
    const byPolicy = this.wouldDenyBy.at(policy, () => ({ reviews: 0 }))
    if (byPolicy) byPolicy.reviews++
  }
}

function countIn(counts: OutcomeCounts | undefined, review: CountedReview): void {
  if (counts === undefined) return
  counts[review.outcome]++
  review.rows.push(counts)
}

function getTexts(list: unknown, member: string): string[] {
  const values = Array.isArray(list) ? list.map((item) => isRecord(item) && item[member]) : []
  return values.filter((value) => typeof value === 'string')
}
