import type { AdmissionRequest } from '../../admission/types.ts'
import { annotationOf, OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../seal/annotation.ts'
import { readOutcomes, recordHash } from '../../seal/record.ts'
import type { HandOver } from './open.ts'

/**
 * Adds the outcomes annotation to the hand-over if the seal holds its hash. Validate needs it only
 * to explain a failure.
 */
export async function withRecords(
  handOver: HandOver,
  { object }: AdmissionRequest,
): Promise<HandOver> {
  const text = annotationOf(object, OUTCOMES_ANNOTATION)
  const hash = handOver.seal?.record
  const isOurs = text !== undefined && hash !== undefined && hash === (await recordHash(text))
  return isOurs ? { ...handOver, records: readOutcomes(text) } : handOver
}

/**
 * Like `withRecords`, but only if an earlier webhook of this request wrote the seal. A seal carried
 * over from the old object still proves its facts, but its messages were about that object.
 */
export async function withEarlierWebhooks(
  handOver: HandOver,
  request: AdmissionRequest,
): Promise<HandOver> {
  const isOld = handOver.seal?.text === annotationOf(request.oldObject, SEAL_ANNOTATION)
  return isOld ? handOver : withRecords(handOver, request)
}
