import type { AdmissionRequest } from '../../admission/types.ts'
import { annotationOf, OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '../../outcome/annotation.ts'
import { readOutcomes, recordHash } from '../../outcome/record.ts'
import type { HandOver } from './open.ts'

/** The hand-over with the readable record, where its seal vouches for that. Validate reads it only when it has something to explain. */
export async function withTold(
  handOver: HandOver,
  { object }: AdmissionRequest,
): Promise<HandOver> {
  const text = annotationOf(object, OUTCOMES_ANNOTATION)
  const hash = handOver.seal?.record
  const isOurs = text !== undefined && hash !== undefined && hash === (await recordHash(text))
  return isOurs ? { ...handOver, told: readOutcomes(text) } : handOver
}

/** The same for earlier webhooks of this request alone. A seal that the old object has too still proves its facts, but its words were about that object. */
export async function withEarlierWebhooks(
  handOver: HandOver,
  request: AdmissionRequest,
): Promise<HandOver> {
  const isOld = handOver.seal?.text === annotationOf(request.oldObject, SEAL_ANNOTATION)
  return isOld ? handOver : withTold(handOver, request)
}
