import { listSome } from '#shared/listing.ts'
import { compareTexts } from '#shared/policy/types.ts'
import type { Gap, LabelChange } from './types.ts'
import { formatPeriod } from './words.ts'

const HOW_TO_SEE = "Pass each API server's audit log with --audit-log CLUSTER=FILE."
const NO_EVENT = 'has no event of audit.k8s.io/v1: pass the JSON lines that the API server writes'
const ONLY_IF =
  'An audit log shows break-glass only while the cluster had the break-glass policies, which status checks, and logged writes to Pods and Namespaces at the level Metadata or above.'

/** The changes of the break-glass label, and how far the audit logs that show them reach. */
export class BreakGlassLog {
  /** The times of each cluster's first and last audit event, in RFC 3339. */
  readonly #periods = new Map<string, { from: string; to: string }>()
  /** The key is the whole change, since lines may be repeated and a client can choose its audit ID. */
  readonly #changes = new Map<string, LabelChange>()
  /** The files that had no audit event. Each API server has its own, so another one is no substitute. */
  readonly #empty: { cluster: string; file: string }[] = []

  noteEmpty(cluster: string, file: string): void {
    this.#empty.push({ cluster, file })
  }

  noteEvent(cluster: string, time: string): void {
    const { from = time, to = time } = this.#periods.get(cluster) ?? {}
    this.#periods.set(cluster, { from: time < from ? time : from, to: time > to ? time : to })
  }

  addChange(change: LabelChange): void {
    this.#changes.set(JSON.stringify(change), change)
  }

  listChanges(): LabelChange[] {
    return [...this.#changes.values()].sort((a, b) => compareTexts(a.time, b.time))
  }

  listGaps(clusters: readonly string[]): Gap[] {
    return this.#empty
      .filter(({ cluster }) => clusters.includes(cluster))
      .map(({ cluster, file }) => ({
        type: 'log',
        cluster,
        message: `its audit log ${file} ${NO_EVENT}`,
      }))
  }

  listLimits(clusters: readonly string[]): string[] {
    const unseen = clusters.filter((cluster) => !this.#periods.has(cluster))
    const periods = clusters.flatMap((cluster) => {
      const period = this.#periods.get(cluster)
      return period
        ? `Break-glass between two runs was seen in ${cluster} only for ${formatPeriod(period.from, period.to)}, the time of its audit log.`
        : []
    })
    return [
      ...(unseen.length > 0
        ? [`Break-glass between two runs was not seen in ${listSome(unseen)}. ${HOW_TO_SEE}`]
        : []),
      ...periods,
      ...(periods.length > 0 ? [ONLY_IF] : []),
    ]
  }
}
