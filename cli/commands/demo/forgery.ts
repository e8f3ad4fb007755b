import { toAdmissionRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { fromBase64Url, fromUtf8, utf8 } from '#shared/bytes.ts'
import type { JsonObject } from '#shared/json.ts'
import {
  annotationOf,
  OUTCOMES_ANNOTATION as OUTCOMES,
  SEAL_ANNOTATION as SEAL,
} from '#shared/seal/annotation.ts'
import { decodeBody } from '#shared/seal/body.ts'
import { sealContext } from '#shared/seal/context.ts'
import { sealOutcomes } from '#shared/seal/seal.ts'
import { type DemoImage, pinnedReference } from './images.ts'
import { pod } from './pod.ts'

/** An admitted Pod with its seal, and its image: the forger's template. */
export interface SealedPod {
  object: JsonObject
  image: DemoImage
}

/** The lifetime of a genuine seal, milliseconds. */
const LIFETIME_MS = 120_000

/**
 * A Pod with an unsigned image and forged annotations: a passing outcome, and a seal with valid
 * version, key id, facts, context and times, but a MAC under the forger's own key.
 */
export function forgedPod(name: string, image: DemoImage, original: SealedPod): JsonObject {
  const [, kid = '', body = ''] = annotationOf(original.object, SEAL)?.split('.') ?? []
  const text = fromUtf8(fromBase64Url(body) ?? new Uint8Array())
    .replaceAll(pinnedReference(original.image), pinnedReference(image))
    .replaceAll(original.image.digest, image.digest)
  const { outcomes } = decodeBody(utf8(text))
  const object = pod({ name, image: pinnedReference(image) })
  const context = sealContext(toAdmissionRequest({ operation: 'CREATE', object }), 'prod-eu')
  const secret = crypto.getRandomValues(new Uint8Array(32))
  const key = { mac: (message: Uint8Array) => nodeHash.hmacSha256(secret, message) }
  const seal = sealOutcomes(outcomes, context, { kid, key }, Date.now(), LIFETIME_MS)
  const annotations = { [OUTCOMES]: passingRecord(), [SEAL]: seal }
  return pod({ name, image: pinnedReference(image), annotations })
}

function passingRecord(): string {
  const outcome = {
    name: 'signed-images',
    ruleType: 'ImageVerify',
    message: 'success',
    status: 'pass',
  }
  return JSON.stringify({ 'signed-images': outcome })
}
