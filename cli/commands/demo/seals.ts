import { toAdmissionRequest } from '#cli/http/submission.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { fromBase64Url, fromUtf8, utf8 } from '#shared/bytes.ts'
import type { JsonObject } from '#shared/json.ts'
import { getAnnotation, OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { decodeBody } from '#shared/seal/body.ts'
import { sealContext } from '#shared/seal/context.ts'
import { openSeal, sealOutcomes } from '#shared/seal/seal.ts'
import type { KeyRing } from '#shared/seal/types.ts'
import type { DemoImage } from './images.ts'
import { createPod, getAnnotations, withMetadata } from './pod.ts'

/** An admitted Pod, including its seal, and its image. */
export interface SealedPod {
  pod: JsonObject
  image: DemoImage
}

/** The default lifetime of a seal. */
const LIFETIME_MS = 120_000

function createContext(object: JsonObject) {
  return sealContext(toAdmissionRequest({ operation: 'CREATE', object }), 'prod-eu')
}

/**
 * Creates a Pod with a passing outcome and a forged seal. The seal copies the version, key ID and
 * facts of `original`, so that only its MAC is wrong.
 */
export function forgePod(name: string, image: DemoImage, original: SealedPod): JsonObject {
  const [, kid = '', body = ''] = getAnnotation(original.pod, SEAL_ANNOTATION)?.split('.') ?? []
  const text = fromUtf8(fromBase64Url(body) ?? new Uint8Array())
    .replaceAll(original.image.pinned, image.pinned)
    .replaceAll(original.image.digest, image.digest)
  const { outcomes } = decodeBody(utf8(text))
  const pod = createPod(name, image.pinned)
  const secret = crypto.getRandomValues(new Uint8Array(32))
  const key = { mac: (message: Uint8Array) => nodeHash.hmacSha256(secret, message) }
  const seal = sealOutcomes(outcomes, createContext(pod), { kid, key }, Date.now(), LIFETIME_MS)
  const pass = {
    name: 'signed-images',
    ruleType: 'ImageVerify',
    message: 'success',
    status: 'pass',
  }
  const outcome = JSON.stringify({ 'signed-images': pass })
  return withMetadata(pod, {
    annotations: { [OUTCOMES_ANNOTATION]: outcome, [SEAL_ANNOTATION]: seal },
  })
}

/**
 * Reseals a Pod with the real key as if it had been admitted `ms` earlier. The built functions use
 * the real clock, and the demo cannot wait for a seal to expire.
 */
export async function backdate(pod: JsonObject, ms: number, ring: KeyRing): Promise<JsonObject> {
  const { signal } = new AbortController()
  const context = createContext(pod)
  const current = getAnnotation(pod, SEAL_ANNOTATION)
  const opened = await openSeal(current, context, ring, Date.now(), signal)
  if (opened.status !== 'open') return pod
  const issuedAt = opened.issuedAt - ms
  const key = await ring.current(issuedAt, signal)
  const seal = sealOutcomes(opened.outcomes, context, key, issuedAt, LIFETIME_MS)
  return withMetadata(pod, { annotations: { ...getAnnotations(pod), [SEAL_ANNOTATION]: seal } })
}
