import { connectLogin } from '#functions/adapters/cluster-login/connect.ts'
import { openLogin } from '#functions/adapters/cluster-login/open.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { Cache } from '#shared/cache.ts'
import { type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import type { ClusterApi, ClusterConfig, KubernetesSinkConfig } from '#shared/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import type { ReportApi } from '#shared/events/policy-report.ts'
import { chooseReportApi, isNamespaceGone, listReportApis } from '#shared/events/report-store.ts'
import { hashTexts } from '#shared/events/stored-report.ts'
import { wait } from '#shared/timeout.ts'
import { DeliveryError, NoAnswerError, type Sink } from '../delivery.ts'
import { SinkQueue } from '../queue.ts'
import { createEvent, type QueuedEvent, REPEAT_AFTER_MS, toKubeEvent } from './events.ts'
import { RateLimit } from './rate-limit.ts'
import { hasFindings, type ReportUpdate, toReportUpdate, updateReport } from './reports.ts'
import { getSubject, isFinding, type ReviewSubject } from './subject.ts'

/** Events that are created at once, one request each. */
const CONCURRENT_EVENTS = 10

/** Findings that are remembered for one cluster, so that repeats cost no request. */
const REMEMBERED_FINDINGS = 1000

/** How long the API server gets to store an admitted object before we look for it, milliseconds. */
const STORE_DELAY_MS = 1000

/** How long the choice of a report API is kept, milliseconds: CRDs are rarely installed. */
const DISCOVERY_TTL_MS = 600_000

/** The `kubernetes` sink. Each cluster has its own queues, so one that is down delays no other. */
export class KubernetesSinks {
  readonly #sinks = new Map<string, ClusterSink>()

  constructor(
    config: KubernetesSinkConfig,
    clusters: readonly ClusterConfig[],
    platform: Platform,
  ) {
    for (const { name, events } of clusters)
      if (events !== undefined)
        this.#sinks.set(name, new ClusterSink(name, events, config, platform))
  }

  /** Writes what the events of one review call for, to the cluster that asked. */
  async deliver(events: readonly PolicyEvent[], request: AdmissionRequest): Promise<void> {
    const [first] = events
    const subject = first && getSubject(first, request)
    if (first && subject) await this.#sinks.get(first.cluster)?.deliver(events, subject)
  }

  end(): Promise<unknown> {
    return Promise.all([...this.#sinks.values()].map((sink) => sink.end()))
  }
}

class ClusterSink {
  readonly #config: KubernetesSinkConfig
  readonly #now: () => number
  readonly #seen = new Cache<true>(REMEMBERED_FINDINGS)
  readonly #events: SinkQueue<QueuedEvent>
  readonly #reports: SinkQueue<ReportUpdate>
  /** Reports of objects that the API server has yet to store, and when each is due. */
  readonly #delayed = new Map<ReportUpdate, number>()
  /** Passes are counted apart, so that they never crowd out a finding. */
  readonly #limits: Readonly<Record<'events' | 'reports' | 'passes', RateLimit>>
  #discovered: { api: ReportApi; until: number } | undefined

  constructor(name: string, login: ClusterApi, config: KubernetesSinkConfig, platform: Platform) {
    const { now = Date.now, log, freezer } = platform
    this.#config = config
    this.#now = now
    // This comes before the queues, so that what is due is queued when they send.
    freezer?.onThaw(() => void this.#queueDueReports())
    const opened = openLogin(login, platform)
    const connect = (signal: AbortSignal) => connectLogin(opened, signal)
    const [events, reports] = [`kubernetes ${name} events`, `kubernetes ${name} reports`]
    this.#events = new SinkQueue(toSink(events, CONCURRENT_EVENTS, connect, createEvent), {
      now,
      log,
      freezer,
    })
    // One at a time, since two updates may be for the same report.
    const write = (client: KubeClient, update: ReportUpdate) => this.#writeReport(client, update)
    this.#reports = new SinkQueue(toSink(reports, 1, connect, write), { now, log, freezer })
    const limit = (sink: string) => new RateLimit(sink, config.perMinute, now, log)
    this.#limits = {
      events: limit(events),
      reports: limit(reports),
      passes: limit(reports),
    }
  }

  async deliver(events: readonly PolicyEvent[], subject: ReviewSubject): Promise<void> {
    const made = events.filter(isFinding).map((event) => toKubeEvent(event, subject))
    const admitted = made.filter(({ metadata }) => this.#admit('events', metadata.name))
    this.#events.add(admitted.map((event) => ({ event, via: subject.via })))
    await Promise.all([this.#events.flush(), this.#report(events, subject)])
  }

  end(): Promise<unknown> {
    return Promise.all([this.#events.end(), this.#reports.end()])
  }

  async #report(events: readonly PolicyEvent[], subject: ReviewSubject): Promise<void> {
    const update = this.#config.reports === 'none' ? undefined : toReportUpdate(events, subject)
    const limit = update !== undefined && hasFindings(update) ? 'reports' : 'passes'
    if (update !== undefined && this.#admit(limit, getRepeatKey(update))) {
      if (update.isDirect && subject.isNew) {
        this.#delayed.set(update, this.#now() + STORE_DELAY_MS)
        await wait(STORE_DELAY_MS, new AbortController().signal)
        if (!this.#delayed.delete(update)) return
      }
      this.#reports.add([update])
    }
    await this.#reports.flush()
  }

  /** After a freeze, a request may begin before the timers that have passed. */
  #queueDueReports(): void {
    for (const [update, dueAt] of this.#delayed)
      if (dueAt <= this.#now() && this.#delayed.delete(update)) this.#reports.add([update])
  }

  /** False for a repeat of the same key, and over the rate limit. */
  #admit(limit: 'events' | 'reports' | 'passes', key: string | undefined): boolean {
    if (key !== undefined && this.#seen.get(key, this.#now())) return false
    if (!this.#limits[limit].take()) return false
    if (key !== undefined) this.#seen.set(key, true, this.#now() + REPEAT_AFTER_MS)
    return true
  }

  async #writeReport(client: KubeClient, update: ReportUpdate): Promise<void> {
    const { reports } = this.#config
    if (reports === 'none') return
    if (this.#discovered === undefined || this.#discovered.until <= this.#now()) {
      const api = chooseReportApi(await listReportApis(client), reports)
      this.#discovered = { api, until: this.#now() + DISCOVERY_TTL_MS }
    }
    await updateReport(client, this.#discovered.api, update)
  }
}

/** The Pods of one controller all say the same. A direct request may undo the one before it. */
function getRepeatKey({ isDirect, namespace, start, outcomes }: ReportUpdate): string | undefined {
  if (isDirect) return undefined
  const results = outcomes.flatMap((each) => [each.policy, `${each.isValidating}`, each.result])
  return hashTexts(namespace, start.uid, ...results)
}

function toSink<Item>(
  name: string,
  maxEvents: number,
  connect: (signal: AbortSignal) => Promise<KubeClient>,
  write: (client: KubeClient, item: Item) => Promise<void>,
): Sink<Item> {
  return {
    name,
    maxEvents,
    async send(items, signal) {
      const client = await connect(signal)
      const failures: { item: Item; thrown: unknown }[] = []
      const attempt = (item: Item) =>
        write(client, item).catch((thrown: unknown) => {
          if (!isNamespaceGone(thrown)) failures.push({ item, thrown })
        })
      await Promise.all(items.map(attempt))
      const [first] = failures
      if (first === undefined) return
      const refused = failures.map(({ item }) => item)
      throw toDeliveryError(first.thrown, refused)
    },
  }
}

function toDeliveryError(thrown: unknown, refused: readonly unknown[]): DeliveryError {
  const code = thrown instanceof AdmissionError ? thrown.code : undefined
  // The message of a network error could quote the token's header.
  const isOurs = code === 'CLUSTER_REFUSED' || code === 'CLUSTER_RESPONSE_INVALID'
  const isSafe = thrown instanceof Error && (isOurs || thrown instanceof KubeStatusError)
  return isSafe
    ? new DeliveryError(thrown.message, code !== 'CLUSTER_REFUSED', refused)
    : new NoAnswerError('no answer', refused)
}
