import type { Config } from '#functions/deployment/config.ts'
import { type MetricName, type Samples, series } from './exposition.ts'

/** Milliseconds, from a sealed review to the longest timeout of a webhook. */
const BUCKETS_MS = [1, 2, 5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10_000, 30_000]

const OUTCOMES = [
  ['allow', 'none'],
  ['deny', 'rejected'],
  ['deny', 'inconclusive'],
] as const

/** The members of a `decision` record that are counted. */
interface Decided {
  cluster: string
  phase: string
  verdict: string
  cause?: string
  ms: number
  seal?: string
  calls?: { registry?: number; kms?: number }
  policies?: readonly { policy: string; status: string }[]
  error?: unknown
}

/** The counts of one phase of one cluster. Two words with a space between them make a key. */
class PhaseCounts {
  readonly outcomes = new Map(OUTCOMES.map((words) => [words.join(' '), 0]))
  readonly policies = new Map<string, number>()
  readonly seals = new Map<string, number>()
  /** Not cumulative; the last is for all that took longer. */
  readonly buckets = new Float64Array(BUCKETS_MS.length + 1)
  ms = 0
  registry = 0
  kms = 0

  add({ verdict, cause = 'none', ms, seal, calls, policies = [] }: Decided): void {
    increase(this.outcomes, `${verdict} ${cause}`)
    for (const { policy, status } of policies) increase(this.policies, `${policy} ${status}`)
    // The reason after the colon is free text.
    if (seal !== undefined) increase(this.seals, seal.split(':', 1)[0] ?? '')
    let at = 0
    while (ms > (BUCKETS_MS[at] ?? Number.POSITIVE_INFINITY)) at++
    this.buckets[at] = (this.buckets[at] ?? 0) + 1
    // The clock may be set back during a review.
    this.ms += Math.max(0, ms)
    this.registry += calls?.registry ?? 0
    this.kms += calls?.kms ?? 0
  }

  *samples(labels: { cluster: string; phase: string }): Generator<[string, number]> {
    for (const [key, count] of this.outcomes) {
      const [verdict, cause] = key.split(' ')
      yield [series('reviews_total', { ...labels, verdict, cause }), count]
    }
    for (const [key, count] of this.policies) {
      const [policy, status] = key.split(' ')
      yield [series('policy_results_total', { ...labels, policy, status }), count]
    }
    for (const [seal, count] of this.seals)
      yield [series('seals_total', { ...labels, seal }), count]
    let total = 0
    for (const [at, count] of this.buckets.entries()) {
      const ms = BUCKETS_MS[at]
      total += count
      const le = ms === undefined ? '+Inf' : ms / 1000
      yield [series('review_duration_seconds_bucket', { ...labels, le }), total]
    }
    yield [series('review_duration_seconds_sum', labels), this.ms / 1000]
    yield [series('review_duration_seconds_count', labels), total]
    yield [series('registry_calls_total', labels), this.registry]
    yield [series('kms_calls_total', labels), this.kms]
  }
}

/**
 * Counts the log records of one process. Labels are names from the config and the policies, or
 * words of our own: nothing that a caller chooses.
 */
export class LogMetrics {
  readonly #phases = new Map<string, PhaseCounts>()
  /** By series. */
  readonly #others = new Map<string, number>()

  /** What alerts watch starts at zero: `rate` cannot see the first step of a new series. */
  constructor({ clusters, policyBundle, events }: Config) {
    for (const { name, imageReview } of clusters) {
      for (const phase of ['mutate', 'validate']) this.#of(name, phase)
      if (imageReview !== undefined) this.#of(name, 'image-review')
    }
    this.#add('faults_total', 0)
    if (policyBundle !== undefined) this.#add('policy_bundle_faults_total', 0)
    if (events?.sinks.length) this.#add('events_dropped_total', 0)
  }

  count(record: Readonly<Record<string, unknown>>): void {
    const { event, error, cluster, refusal } = record
    if (event === 'decision') {
      // The log middleware writes these members into every decision.
      const decided = record as unknown as Decided
      this.#of(decided.cluster, decided.phase).add(decided)
      if (error !== undefined) this.#add('faults_total', 1)
    } else if (event === 'refused') this.#add('refused_total', 1, { cluster, refusal })
    else if (event === 'fault') this.#add('faults_total', 1)
    else if (event === 'sink') this.#add('events_dropped_total', Number(record.dropped))
    else if (event === 'policy-bundle' && error) this.#add('policy_bundle_faults_total', 1)
  }

  samples(): Samples {
    const ofPhases = [...this.#phases].flatMap(([key, counts]) => {
      const [cluster = '', phase = ''] = key.split(' ')
      return [...counts.samples({ cluster, phase })]
    })
    return Object.fromEntries([...ofPhases, ...this.#others])
  }

  #of(cluster: string, phase: string): PhaseCounts {
    const key = `${cluster} ${phase}`
    let counts = this.#phases.get(key)
    if (counts === undefined) {
      counts = new PhaseCounts()
      this.#phases.set(key, counts)
    }
    return counts
  }

  #add(name: MetricName, by: number, labels?: Record<string, unknown>): void {
    increase(this.#others, series(name, labels), by)
  }
}

function increase(counts: Map<string, number>, key: string, by = 1): void {
  counts.set(key, (counts.get(key) ?? 0) + by)
}
