import type { InventoryEntry, InventoryPolicy } from '#shared/tools/fleet/audit/inventory/format.ts'
import type { ImageState } from '#shared/tools/fleet/audit/report.ts'

/** A decision gives `signed` at best, since it does not say whether its policy would have denied. */
export type SeenState = ImageState | 'signed'

/** An image in one place, for as long as it had one state for one reason. */
export interface Sighting extends Pick<InventoryEntry, 'exclusion' | 'isTagMoved'> {
  /** A run gives the first three: running Pods, finished ones, and CronJobs that left none. */
  source: 'inventory' | 'finished' | 'template' | 'decision' | 'audit-log'
  cluster: string
  namespace: string
  /** The top owner, or for decisions and audit logs the last Pod that was admitted. */
  kind: string
  name: string
  image: string
  digest?: string | undefined
  /** The most Pods in one run. */
  pods?: number | undefined
  state: SeenState
  policies: readonly InventoryPolicy[]
  /** Who sent the request. Only an audit log says that. */
  user?: string | undefined
}

export const LABEL_CHANGES = ['added', 'changed', 'removed'] as const

/** A change of a namespace's break-glass label. */
export interface LabelChange {
  /** RFC 3339. */
  time: string
  cluster: string
  namespace: string
  change: (typeof LABEL_CHANGES)[number]
  user: string
}

/** Both are RFC 3339. */
export interface Seen {
  firstSeen: string
  lastSeen: string
}

export type Place = Omit<Sighting, 'image' | 'digest'> & Seen

export interface SeenImage extends Seen, Pick<Sighting, 'image' | 'digest'> {
  /** The worst of its places, except an `unknown` between runs that agree. */
  state: SeenState
  places: readonly Place[]
}

/** Something that the logs should have, and lack. */
export interface Gap {
  type: 'no-inventory' | 'failed-run' | 'lost-lines' | 'no-finished' | 'dump' | 'no-digest' | 'log'
  cluster?: string
  from?: string
  to?: string
  message: string
}

/** What `report --inventory -o json` prints. Every other format is written from it. */
export interface History {
  /** They are absent if neither a flag nor a line gives a time. */
  from?: string
  to?: string
  /** The values of `--image`. */
  imageFilters: readonly string[]
  clusters: readonly { name: string; runs: number; completeRuns: number }[]
  /** The oldest comes first. */
  breakGlass: readonly LabelChange[]
  gaps: readonly Gap[]
  /** What even complete logs do not show, as sentences. */
  limits: readonly string[]
  /** Those under break-glass come first, and then the worst. */
  images: readonly SeenImage[]
}
