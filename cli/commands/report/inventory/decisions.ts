import type { EventImage, PolicyEvent } from '#shared/events/event.ts'
import { pinnedDigest, withoutDigest } from '#shared/image/pin.ts'
import { compareTexts } from '#shared/policy/types.ts'
import type { InventoryPolicy } from '#shared/tools/fleet/audit/inventory/format.ts'
import { getKindPrefix, isFinding } from '../fold.ts'
import { findFailingImages } from '../html/findings.ts'
import { REPORT_PAIRING_REVIEWS } from '../older-events.ts'
import type { SeenState, Sighting } from './types.ts'

/**
 * Selects the image policies' events about Pods that were admitted. Each webhook decides by itself,
 * so an event waits for a while: another webhook may have denied the same Pod.
 */
export class AdmittedPods {
  readonly #emit: (ofPod: PolicyEvent[]) => void
  /** The oldest comes first. */
  readonly #pods = new Map<string, { isDenied: boolean; events: Map<string, PolicyEvent> }>()

  constructor(emit: (ofPod: PolicyEvent[]) => void) {
    this.#emit = emit
  }

  add(event: PolicyEvent): void {
    if (!mayStartImage(event)) return
    // A Pod is created once, but a denied update says nothing about its other updates.
    const key = `${event.cluster} ${(event.operation === 'CREATE' && event.resource.uid) || event.uid}`
    const pod = this.#pods.get(key) ?? { isDenied: false, events: new Map<string, PolicyEvent>() }
    this.#pods.set(key, pod)
    if (event.verdict === 'deny') pod.isDenied = true
    else if (getKindPrefix(event) === '') pod.events.set(`${event.id} ${event.time}`, event)
    this.release(REPORT_PAIRING_REVIEWS)
  }

  /** Passes on the events of all but the latest `kept` Pods. */
  release(kept = 0): void {
    for (const [key, { isDenied, events }] of this.#pods) {
      if (this.#pods.size <= kept) return
      this.#pods.delete(key)
      if (!isDenied) this.#emit([...events.values()])
    }
  }
}

/** A workload that was admitted may never have had a Pod, so only Pods count. */
function mayStartImage({ phase, dryRun, operation, resource }: PolicyEvent): boolean {
  if (dryRun || phase === 'mutate') return false
  if (phase === 'image-review') return true
  const isPod = resource.group === '' && resource.kind === 'Pod'
  return isPod && (operation === 'CREATE' || operation === 'UPDATE')
}

/** Reads what each policy found about each image of one admitted Pod, and when. */
export function toSightings(events: readonly PolicyEvent[]): [Sighting, number][] {
  // Webhooks answer in any order, and equal Pods have to give equal sightings.
  const sorted = events.toSorted((a, b) => compareTexts(a.policy ?? '', b.policy ?? ''))
  const timed = (list: (event: PolicyEvent) => Sighting[]) =>
    sorted.flatMap((event) =>
      list(event).map((each): [Sighting, number] => [each, Date.parse(event.time)]),
    )
  const evaluated = timed(listEvaluated)
  const unsigned: [Sighting, number][] = []
  for (const [exempt, time] of timed(listExempt)) {
    // As in a run, one policy that verifies an image is enough, and the exception is named beside it.
    const [signed] =
      evaluated.find(
        ([{ image, digest, state }]) =>
          (state === 'signed' || state === 'onTrial') &&
          image === exempt.image &&
          digest === (exempt.digest ?? digest),
      ) ?? []
    if (signed) signed.policies = [...signed.policies, ...exempt.policies]
    else unsigned.push([exempt, time])
  }
  return [...evaluated, ...unsigned]
}

function listEvaluated(event: PolicyEvent): Sighting[] {
  const failing = isFinding(event) ? findFailingImages(event) : []
  return event.images.map((each) => {
    const state = getState(event, each, failing.includes(each))
    const isReason =
      each.verifiedBy.length > 0 && ['signed', 'onTrial', 'unchecked'].includes(state)
    return toSighting(event, each, state, {
      signers: isReason ? each.verifiedBy.toSorted() : undefined,
      identities: isReason ? each.identities?.toSorted() : undefined,
    })
  })
}

function listExempt(event: PolicyEvent): Sighting[] {
  return (event.exempt ?? []).map(({ exception, ...image }) =>
    toSighting(event, image, 'exempt', { exceptions: exception ? [exception] : event.exceptions }),
  )
}

function toSighting(
  { cluster, resource, policy }: PolicyEvent,
  { image, digest = pinnedDigest(image) }: Pick<EventImage, 'image' | 'digest'>,
  state: SeenState,
  why: Omit<InventoryPolicy, 'policy'>,
): Sighting {
  return {
    source: 'decision',
    cluster,
    namespace: resource.namespace ?? '',
    kind: 'Pod',
    name: resource.name ?? `${resource.generateName ?? ''}*`,
    image: digest ? withoutDigest(image) : image,
    digest,
    state,
    policies: policy === undefined ? [] : [{ policy, ...why }],
  }
}

function getState(
  { status, mode }: PolicyEvent,
  { verifiedBy }: EventImage,
  isAtFault: boolean,
): SeenState {
  if (isAtFault) return status === 'fail' ? 'failing' : 'unknown'
  // An attestation, such as a scan, does not say who made the image.
  if (verifiedBy.some((by) => !by.includes('/'))) return mode === 'audit' ? 'onTrial' : 'signed'
  return 'unchecked'
}
