import type { Gauge } from 'prom-client'
import { Metrics, type Samples } from '#cli/common/metrics/samples.ts'
import { hasUnknownLog } from '#functions/middleware/metrics.ts'
import type { BundleState } from '#functions/policy-bundle/refresher.ts'
import type { Config } from '#shared/deployment/config.ts'

/** Seconds, from a sealed review to the longest timeout of a webhook. */
const BUCKETS = [0.001, 0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30]

const OUTCOMES = [
  { verdict: 'allow', cause: 'none' },
  { verdict: 'deny', cause: 'rejected' },
  { verdict: 'deny', cause: 'inconclusive' },
]

/** The members of a `decision` record that are counted. */
interface Decided {
  cluster: string
  phase: string
  verdict: string
  cause?: string
  ms: number
  seal?: string
  staleWebhook?: boolean
  patched?: number
  calls?: { registry?: number; kms?: number }
  policies?: readonly { policy: string; status: string }[]
}

export function declareWorkers(metrics: Metrics): Gauge {
  return metrics.gauge('workers', 'Processes that handle reviews.')
}

const PHASE = ['cluster', 'phase']

/**
 * The metrics of one worker, derived from its log records. Label values come from the config, the
 * policies or fixed lists, never from a caller.
 */
export class WorkerMetrics {
  readonly #all = new Metrics()
  readonly #reviews = this.#all.counter('reviews_total', 'Reviews answered.', [
    ...PHASE,
    'verdict',
    'cause',
  ])
  readonly #duration = this.#all.histogram(
    'review_duration_seconds',
    'Request duration.',
    PHASE,
    BUCKETS,
  )
  readonly #policyResults = this.#all.counter(
    'policy_results_total',
    'Results of individual policies, enforced or not.',
    [...PHASE, 'policy', 'status'],
  )
  readonly #seals = this.#all.counter('seals_total', 'Reviews by seal status.', [...PHASE, 'seal'])
  readonly #staleWebhooks = this.#all.counter(
    'stale_webhooks_total',
    'Reviews from webhooks that were generated from other policies.',
    PHASE,
  )
  readonly #mutations = this.#all.counter(
    'mutations_total',
    'Reviews in which MutatingPolicies changed the object.',
    PHASE,
  )
  readonly #unknownLogs = this.#all.counter(
    'unknown_logs_total',
    'Reviews that were inconclusive because a signature is from an unknown transparency log.',
    PHASE,
  )
  readonly #registryCalls = this.#all.counter('registry_calls_total', 'Calls to registries.', PHASE)
  readonly #kmsCalls = this.#all.counter('kms_calls_total', 'Calls to key services.', PHASE)
  readonly #refused = this.#all.counter('refused_total', 'Requests that failed authentication.', [
    'cluster',
    'refusal',
  ])
  readonly #errors = this.#all.counter(
    'faults_total',
    'Reviews that ended in an error, and internal errors.',
  )
  readonly #droppedEvents = this.#all.counter(
    'events_dropped_total',
    'Policy events that were not delivered to a sink.',
  )
  readonly #bundleErrors = this.#all.counter(
    'policy_bundle_faults_total',
    'Refreshes of the policy bundle that failed or were refused.',
  )
  readonly #bundleSequence = this.#all.gauge(
    'policy_bundle_sequence',
    'Lowest sequence that a worker uses; 0 without a bundle.',
    { aggregator: 'min' },
  )
  readonly #bundleAge = this.#all.gauge(
    'policy_bundle_age_seconds',
    'Time since the last successful refresh, for the slowest worker.',
    { aggregator: 'max' },
  )
  readonly #inFlight = this.#all.gauge('requests_in_flight', 'Requests in flight.')
  readonly #cpu = this.#all.counter(
    'cpu_seconds_total',
    'CPU time of the processes that handle reviews.',
  )
  readonly #memory = this.#all.gauge(
    'resident_memory_bytes',
    'Resident memory of the processes that handle reviews.',
  )

  /**
   * Series used in alerts start at zero, because `rate` misses the first increment of a new one.
   */
  constructor({ clusters, policyBundle, events }: Config) {
    for (const { name: cluster, imageReview } of clusters) {
      for (const phase of ['mutate', 'validate', ...(imageReview ? ['image-review'] : [])]) {
        const labels = { cluster, phase }
        for (const outcome of OUTCOMES) this.#reviews.inc({ ...labels, ...outcome }, 0)
        this.#duration.zero(labels)
        this.#registryCalls.inc(labels, 0)
        this.#kmsCalls.inc(labels, 0)
        this.#unknownLogs.inc(labels, 0)
        if (phase !== 'image-review') this.#staleWebhooks.inc(labels, 0)
      }
    }
    this.#errors.inc(0)
    if (policyBundle !== undefined) this.#bundleErrors.inc(0)
    if (events?.sinks.length) this.#droppedEvents.inc(0)
    declareWorkers(this.#all).set(1)
  }

  count(record: Readonly<Record<string, unknown>>): void {
    const { event, error, cluster, refusal } = record
    if (event === 'decision') {
      // The log middleware writes these members into every decision.
      this.#countDecision(record as unknown as Decided)
      if (error !== undefined) this.#errors.inc()
    } else if (event === 'refused') {
      this.#refused.inc({
        ...(typeof cluster === 'string' && { cluster }),
        refusal: String(refusal),
      })
    } else if (event === 'fault') this.#errors.inc()
    else if (event === 'sink') this.#droppedEvents.inc(Number(record.dropped))
    else if (event === 'policy-bundle' && error) this.#bundleErrors.inc()
  }

  read(requestsInFlight: number, bundle: BundleState | undefined): Promise<Samples> {
    const { user, system } = process.cpuUsage()
    this.#cpu.reset()
    this.#cpu.inc((user + system) / 1e6)
    this.#memory.set(process.memoryUsage.rss())
    this.#inFlight.set(requestsInFlight)
    if (bundle !== undefined) {
      this.#bundleSequence.set(bundle.sequence ?? 0)
      this.#bundleAge.set((Date.now() - bundle.confirmedAt) / 1000)
    }
    return this.#all.read()
  }

  #countDecision({
    cluster,
    phase,
    verdict,
    cause = 'none',
    ms,
    seal,
    staleWebhook,
    patched,
    calls,
    policies = [],
  }: Decided): void {
    this.#reviews.inc({ cluster, phase, verdict, cause })
    for (const { policy, status } of policies)
      this.#policyResults.inc({ cluster, phase, policy, status })
    // The reason after the colon is free text.
    if (seal !== undefined) this.#seals.inc({ cluster, phase, seal: seal.split(':', 1)[0] ?? '' })
    // The clock may be set back during a review.
    this.#duration.observe({ cluster, phase }, Math.max(0, ms) / 1000)
    if (staleWebhook) this.#staleWebhooks.inc({ cluster, phase })
    if (patched) this.#mutations.inc({ cluster, phase })
    if (hasUnknownLog({ policies })) this.#unknownLogs.inc({ cluster, phase })
    if (calls?.registry) this.#registryCalls.inc({ cluster, phase }, calls.registry)
    if (calls?.kms) this.#kmsCalls.inc({ cluster, phase }, calls.kms)
  }
}
