import type { ImageFilter } from '#cli/common/image-filter.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import { listSome } from '#shared/listing.ts'
import { counted } from '#shared/numbers.ts'
import { compareTexts } from '#shared/policy/types.ts'
import { type AuditEvent, toBreakGlassSightings } from './audit-log.ts'
import { BreakGlassLog } from './break-glass.ts'
import { AdmittedPods, toSightings } from './decisions.ts'
import type { FinishedLine, InventoryLine } from './lines.ts'
import { HOW_TO_RECORD, Runs } from './runs.ts'
import { Sightings } from './sightings.ts'
import type { Gap, History, Place, SeenImage, Sighting } from './types.ts'
import { isUnverified } from './words.ts'

const BETWEEN_RUNS =
  'A Pod that lived between two runs is missing if it reached no function, as listed Pods and those that the webhooks leave out do, or if no policy evaluated its image.'
const DELETED_BETWEEN_RUNS =
  'A Pod that was created and deleted between two runs is missing if it reached no function, as listed Pods and those that the webhooks leave out do, or if no policy evaluated its image. A CronJob without a Pod is shown by its template.'
const UNNAMED_CLUSTERS =
  'A cluster without any line in these logs is missing, unless --cluster names it.'
const OPEN_END =
  'The report ends with the last line of the logs. Pass --since or --until, so that a record that has stopped is a gap.'
const NO_IDENTITY =
  'Some decisions name only the attestor, so a search for its key or identity misses their Pods.'
const OTHER_DIGESTS =
  "--image compares the digest that was logged. For an image with several platforms, pass the index's digest and those of its platforms."

/** The times are epoch milliseconds. */
export interface HistoryFilters {
  since: number | undefined
  /** The first time that is left out. */
  until: number | undefined
  clusters: readonly string[] | undefined
  images: readonly ImageFilter[]
}

/** Reduces inventories, decisions and audit logs to what ran, as their lines stream by. */
export class HistoryFold {
  readonly #filters: HistoryFilters
  readonly #clusters = new Map<string, Runs>()
  readonly #sightings = new Sightings()
  readonly #admitted = new AdmittedPods((events) => this.#addAdmitted(events))
  readonly #breakGlass = new BreakGlassLog()
  readonly #withDecisions = new Set<string>()
  /** The exceptions of decisions that do not say which images they exempt. */
  readonly #exceptions = new Set<string>()
  /** The images that a digest of `--image` could not be compared with. */
  readonly #withoutDigest = new Set<string>()
  /** The clusters that have admitted a Pod whose event lacks images. */
  readonly #withUnnamed = new Set<string>()
  /** The Pods whose images an audit log lacks, as `cluster/namespace/name`. */
  readonly #cutPods = new Set<string>()
  #first = Infinity
  #last = -Infinity

  /** `withAuditLog` names the clusters whose audit logs are read. */
  constructor(filters: HistoryFilters, withAuditLog: readonly string[]) {
    this.#filters = filters
    for (const name of filters.clusters ?? []) this.#clusters.set(name, new Runs())
    for (const name of withAuditLog) this.addCluster(name)
  }

  /** Notes that a cluster exists, so that it is named if it has no inventory. */
  addCluster(name: unknown): void {
    if (typeof name !== 'string' || this.#filters.clusters || this.#clusters.has(name)) return
    this.#clusters.set(name, new Runs())
  }

  addLine(line: InventoryLine): void {
    const time = this.#select(line)
    const runs = this.#clusters.get(line.cluster)
    if (runs && line.event === 'inventory-finished') this.#addFinished(line)
    if (time === undefined) {
      runs?.noteOtherTime()
      return
    }
    runs?.add(line, time)
    if (line.event === 'inventory' && this.#matches(line))
      this.#sightings.add('inventory', line, time)
  }

  /** Work counts by its own times, since the run that has logged it may be after the period. */
  #addFinished(line: FinishedLine): void {
    const { since = -Infinity, until = Infinity } = this.#filters
    const [first, last] = [Date.parse(line.startedAt), Date.parse(line.finishedAt)]
    if (last < since || first >= until || !this.#matches(line)) return
    this.#sightings.add(line.isFromTemplate ? 'template' : 'finished', line, first, last)
  }

  addEvent(event: PolicyEvent): void {
    if (this.#select(event) === undefined) return
    if (event.phase !== 'mutate') this.#withDecisions.add(event.cluster)
    this.#admitted.add(event)
  }

  addEmptyAuditLog(cluster: string, file: string): void {
    this.#breakGlass.noteEmpty(cluster, file)
  }

  addAuditEvent(cluster: string, { time, label, pod }: AuditEvent): void {
    this.#breakGlass.noteEvent(cluster, time)
    const selected = (label ?? pod) && this.#select({ cluster, time })
    if (selected === undefined) return
    if (label) this.#breakGlass.addChange({ time, cluster, ...label })
    if (pod === undefined) return
    if (pod.isIncomplete) this.#cutPods.add(`${cluster}/${pod.namespace}/${pod.name}`)
    for (const each of toBreakGlassSightings(cluster, pod))
      if (this.#matches(each)) this.#sightings.add('audit-log', each, selected)
  }

  /** `logErrors` says what could not be read. */
  finish(logErrors: readonly string[], now: number): History {
    this.#admitted.release()
    const { since, until, images } = this.#filters
    // `--since` alone asks about the time up to now, so a controller that has stopped shows.
    const asked = until ?? (since === undefined ? this.#last : now)
    const to = Math.max(Math.min(asked, now), this.#last, since ?? -Infinity)
    const from = since ?? Math.min(this.#first, to)
    const hasPeriod = Number.isFinite(from)
    const clusters = [...this.#clusters].sort(([a], [b]) => compareTexts(a, b))
    const names = clusters.map(([name]) => name)
    const none: Gap = { type: 'no-inventory', message: `no inventory found: ${HOW_TO_RECORD}` }
    const seen = this.#sightings.listImages()
    return {
      ...(hasPeriod && { from: new Date(from).toISOString(), to: new Date(to).toISOString() }),
      imageFilters: images.map(({ text }) => text),
      clusters: clusters.map(([name, runs]) => ({ name, ...runs.count() })),
      breakGlass: this.#breakGlass.listChanges(),
      gaps: [
        ...(clusters.length === 0 ? [none] : []),
        ...logErrors.map((message): Gap => ({ type: 'log', message })),
        ...this.#breakGlass.listGaps(names),
        ...this.#listImageGaps(),
        ...clusters.flatMap(([cluster, runs]) =>
          hasPeriod ? runs.listGaps(cluster, from, to) : { ...none, cluster },
        ),
      ],
      limits: [...this.#breakGlass.listLimits(names), ...this.#listLimits(seen)],
      images: seen,
    }
  }

  /** Returns the time of a line, unless the filters leave it out. */
  #select(line: { cluster: string; time: string }): number | undefined {
    const { since = -Infinity, until = Infinity } = this.#filters
    const time = Date.parse(line.time)
    this.addCluster(line.cluster)
    if (time < since || time >= until || !this.#clusters.has(line.cluster)) return undefined
    this.#first = Math.min(this.#first, time)
    this.#last = Math.max(this.#last, time)
    return time
  }

  #matches({ image, digest }: Pick<Sighting, 'image' | 'digest'>): boolean {
    const { images } = this.#filters
    if (images.length === 0) return true
    const reference = digest ? `${image}@${digest}` : image
    // Without a tag, the spec named either the digest alone or `latest`.
    if (images.some(({ matches }) => matches(reference, digest) || matches(image, digest)))
      return true
    if (digest === undefined && images.some((each) => each.digest)) this.#withoutDigest.add(image)
    return false
  }

  #addAdmitted(events: readonly PolicyEvent[]): void {
    for (const event of events) {
      const named = event.exempt?.flatMap(({ exception }) => exception ?? event.exceptions)
      for (const name of event.exceptions ?? [])
        if (!named?.includes(name)) this.#exceptions.add(name)
      const isUndecided = event.status === 'error' || event.status === 'warn'
      if (event.imagesOmitted || event.exemptOmitted || (isUndecided && event.images.length === 0))
        this.#withUnnamed.add(event.cluster)
    }
    for (const [each, time] of toSightings(events))
      if (this.#matches(each)) this.#sightings.add('decision', each, time)
  }

  #listImageGaps(): Gap[] {
    const gaps = [...this.#withUnnamed].sort().map(
      (cluster): Gap => ({
        type: 'log',
        cluster,
        message: 'Pods were admitted whose decisions do not name all their images',
      }),
    )
    if (this.#cutPods.size > 0) {
      const message = `the audit log does not name all images of these Pods under break-glass: ${listSome([...this.#cutPods])}`
      gaps.push({ type: 'log', message })
    }
    if (this.#withoutDigest.size === 0) return gaps
    const message = `--image may match these, which were seen without a digest: ${listSome([...this.#withoutDigest])}`
    return [...gaps, { type: 'no-digest', message }]
  }

  #listLimits(seen: readonly SeenImage[]): string[] {
    const { since, until } = this.#filters
    const interrupted = seen.filter((each) => !isUnverified(each) && each.places.some(isUnverified))
    const silent = [...this.#clusters.keys()].filter((name) => !this.#withDecisions.has(name))
    const runs = [...this.#clusters.values()]
    const logsFinished = runs.length > 0 && runs.every((each) => each.logsFinished)
    const lived = logsFinished ? 'was created and deleted' : 'lived'
    return [
      logsFinished ? DELETED_BETWEEN_RUNS : BETWEEN_RUNS,
      interrupted.length > 0 &&
        `Some runs could not decide about ${counted(interrupted.length, 'image')}. Such an image counts as verified, because earlier and later runs verified it.`,
      (since ?? until) === undefined && OPEN_END,
      silent.length > 0 &&
        `The logs have no decision of ${listSome(silent)}, so every Pod that ${lived} there between two runs is missing. Pass the log of the validate function too.`,
      this.#exceptions.size > 0 &&
        `Pods were admitted with the exceptions ${listSome([...this.#exceptions])}, and their decisions do not say for which images.`,
      seen.some(({ places }) => places.some(lacksIdentity)) && NO_IDENTITY,
      this.#filters.images.some(({ digest }) => digest) && OTHER_DIGESTS,
      this.#filters.clusters === undefined && UNNAMED_CLUSTERS,
    ].filter((sentence) => sentence !== false)
  }
}

function lacksIdentity({ source, policies }: Place): boolean {
  return source === 'decision' && policies.some(({ signers, identities }) => signers && !identities)
}
