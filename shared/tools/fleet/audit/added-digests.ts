import { MARK, readMark } from '../../../admission/digest-mark.ts'
import type { JsonObject } from '../../../json.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '../../../seal/annotation.ts'

/**
 * True if mutate or the digest map has handled this stored Pod, so that its creator may have sent
 * bare tags. The map removes the outcomes annotation when it writes digests.
 */
export function mayHaveAddedDigests(pod: JsonObject): boolean {
  const { state = MARK.waiting } = readMark(pod) ?? {}
  return getAnnotation(pod, OUTCOMES_ANNOTATION) !== undefined || state !== MARK.waiting
}
