import { withoutDigests } from '#shared/engine/messages/reporting.ts'
import type { AppliedReason } from '#shared/engine/types.ts'
import type { PolicyEvent } from '#shared/events/event.ts'

/** Formats a reason as `attestor release: …`, for a place where its image is named already. */
export function formatReason({ attestor, attestation, reason }: AppliedReason): string {
  const what = attestation === undefined ? '' : `attestation ${attestation}, `
  return `${what}attestor ${attestor}: ${withoutDigests(reason)}`
}

/** The reasons of an event, each after its image. */
export function formatReasons({ reasons = [] }: PolicyEvent): string[] {
  return reasons.map((each) => `${each.image}: ${formatReason(each)}`)
}

/** The reasons about one image of an event. */
export function findReasons({ reasons = [] }: PolicyEvent, image: string | undefined): string[] {
  return reasons.filter((each) => each.image === image).map(formatReason)
}
