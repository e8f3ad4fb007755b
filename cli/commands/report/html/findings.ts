import { withoutDigests } from '#shared/engine/messages/reporting.ts'
import type { EventImage, PolicyEvent } from '#shared/events/event.ts'
import { MAX_TALLIED_NAMES } from '#shared/limits/events.ts'
import { counted } from '#shared/numbers.ts'
import type { RowStatus } from '#shared/tools/reports/html/drill-down/page.ts'
import type { WorkloadFinding } from '#shared/tools/reports/html/drill-down/workloads.ts'
import { getResourceName } from '../fold.ts'
import { findReasons } from '../reasons.ts'
import { getOutcome, isAudited, NO_POLICY, Rows } from './counts.ts'
import { formatTime, shorten } from './parts.ts'

/** Most severe first. `warned` is a finding that `Deny` would not turn into a denial. */
export const STATUSES = {
  denied: { name: 'denied', tone: 'denied' },
  undecided: { name: 'denied by an error', tone: 'undecided' },
  audited: { name: 'would be denied', tone: 'warned' },
  warned: { name: 'only reported', tone: 'skipped' },
} as const satisfies Record<string, RowStatus>

/** The most reasons kept per finding, so that a full table fits into memory. */
const MAX_KEPT_REASONS = 3

interface CountedFinding {
  reviews: number
  /** Epoch milliseconds of `last`. */
  time: number
  last: WorkloadFinding
}

/** Keeps the last finding of each policy about each image of each workload, in bounded memory. */
export class Findings {
  readonly #rows = new Rows<CountedFinding>()

  get isFull(): boolean {
    return this.#rows.isFull
  }

  add(event: PolicyEvent): void {
    const outcome = isAudited(event) ? 'audited' : getOutcome(event)
    if (outcome === 'admitted') return
    // Admitted findings must not crowd out denials.
    const isDenied = outcome === 'denied' || outcome === 'undecided'
    const room = isDenied ? 2 * MAX_TALLIED_NAMES : MAX_TALLIED_NAMES
    const time = Date.parse(event.time)
    const images = new Set(findFailingImages(event).map(({ image }) => image))
    for (const image of images.size > 0 ? images : [undefined]) {
      const last = toFinding(event, STATUSES[outcome], image)
      const { cluster, namespace, kind, name, policy } = last
      const key = JSON.stringify([
        outcome,
        cluster,
        namespace,
        kind,
        name,
        policy,
        event.policyKind,
        image,
      ])
      const row = this.#rows.at(key, () => ({ reviews: 0, time, last }), room)
      if (row === undefined) continue
      row.reviews++
      if (time > row.time) Object.assign(row, { time, last })
    }
  }

  /** Returns the findings, most frequent first. */
  list(): WorkloadFinding[] {
    return [...this.#rows.named.values()]
      .sort((a, b) => b.reviews - a.reviews || b.time - a.time)
      .map(({ reviews, time, last }) => ({
        ...last,
        facts: [...last.facts, counted(reviews, 'review')],
        details: [...last.details, `Last seen ${formatTime(time)} UTC`],
      }))
  }
}

function toFinding(
  event: PolicyEvent,
  status: RowStatus,
  image: string | undefined,
): WorkloadFinding {
  const { cluster, resource, policy = NO_POLICY, action, mode } = event
  const admittedBy = mode === 'audit' ? 'audit mode' : action === 'warn' ? 'Warn' : 'Audit'
  const facts = [
    status === STATUSES.audited && admittedBy,
    status !== STATUSES.undecided && event.status === 'error' && 'error',
    event.operation === 'UPDATE' && 'update',
  ]
  return {
    status,
    cluster,
    namespace:
      resource.group === '' && resource.kind === 'Namespace' ? undefined : resource.namespace,
    kind: resource.kind,
    // The Pods of one controller are one workload.
    name: resource.generateName ? `${resource.generateName}*` : getResourceName(event),
    policy,
    images: image === undefined ? [] : [shortenImage(image)],
    facts: facts.filter((fact) => fact !== false),
    message: shorten(withoutDigests(event.message ?? '')),
    reasons: findReasons(event, image).slice(0, MAX_KEPT_REASONS).map(shorten),
    details: image?.includes('@') ? [`Image: ${shorten(image)}`] : [],
  }
}

/** Keeps the start of the digest, because one tag can stand for several images. */
function shortenImage(image: string): string {
  const at = image.indexOf('@')
  return at < 0 ? image : image.slice(0, at + '@sha256:'.length + 12)
}

/**
 * Finds the images that caused a finding: those with a reason, else those that its message names,
 * else the unverified ones, else all of them.
 */
export function findFailingImages({
  images,
  reasons = [],
  message = '',
}: PolicyEvent): EventImage[] {
  const words = new Set(message.split(/[.:]?(?:[\s,;"'()[\]]|$)/))
  const candidates = [
    images.filter(({ image }) => reasons.some((each) => each.image === image)),
    images.filter(({ image }) => words.has(image)),
    images.filter(({ verifiedBy }) => verifiedBy.length === 0),
  ]
  return candidates.find((some) => some.length > 0) ?? images
}
