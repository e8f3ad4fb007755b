import { formatMark, MARK, MARK_ANNOTATION, type Mark, readMark } from '../admission/digest-mark.ts'
import type { AdmissionRequest, JsonPatchOperation } from '../admission/types.ts'
import { isPod } from '../admission/workloads.ts'
import { type AdmissionError, isOutage } from '../errors.ts'
import { deniesBareTags } from '../policy/bare-tags.ts'
import { setAnnotation } from '../seal/annotation.ts'
import type { Pin } from './pins.ts'

/** What one call of mutate has found out about a Pod's tags. */
export interface Resolved {
  pins: readonly Pin[]
  digests: ReadonlyMap<string, string>
  errors: readonly { image: string; error: AdmissionError }[]
}

export const NOTHING_RESOLVED: Resolved = { pins: [], digests: new Map(), errors: [] }

/**
 * Says in a new Pod's mark which tags the digest map may supply: only those whose registry could
 * not be reached. Any other answer of mutate stands, so a deleted tag is denied.
 */
export function answerMark(request: AdmissionRequest, resolved: Resolved): JsonPatchOperation[] {
  const { object, operation, subResource } = request
  if (object === null || operation !== 'CREATE' || subResource || !isPod(request)) return []
  const mark = readMark(object)
  if (mark === undefined || mark.state === MARK.used || mark.state === MARK.refused) return []
  return setAnnotation(object, MARK_ANNOTATION, formatMark(toAnswer(mark, resolved)))
}

function toAnswer(earlier: Mark, { pins, digests, errors }: Resolved): Mark {
  // A tag that may stay bare neither needs the map, nor keeps it from the other tags.
  const required = pins.filter((pin) => pin.isWritten && !pin.onlyTo && deniesBareTags(pin.policy))
  const failed = errors.filter(({ image }) => required.some((pin) => pin.image === image))
  if (failed.some(({ error }) => !isOutage(error))) return { state: MARK.refused, tags: [] }
  // Another webhook of this request may have left tags to the map that this one does not cover.
  const ofOthers = earlier.state === MARK.needed ? earlier.tags : []
  const needed = new Set([
    ...ofOthers.filter((tag) => !digests.has(tag)),
    ...failed.map(({ image }) => image),
  ])
  // The tags are sorted, so that a call that finds out nothing new changes nothing.
  return { state: needed.size > 0 ? MARK.needed : MARK.notNeeded, tags: [...needed].sort() }
}
