import type { AdmissionRequest } from '#shared/admission/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { sampleRequest } from '#test/fakes/review.ts'

/** A CREATE of a Pod called web in namespace shop, changed as a test needs it. */
export function review(changes: Partial<AdmissionRequest> = {}): AdmissionRequest {
  return sampleRequest({
    userInfo: { username: 'dev' },
    object: pod('registry.test/app:1'),
    ...changes,
  })
}

/** A Pod called web whose containers have these images. */
export function pod(...images: string[]): JsonObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', namespace: 'shop', labels: { app: 'web' } },
    spec: { containers: images.map((image, index) => ({ name: `c${index}`, image })) },
  }
}

/** The same object with other metadata. */
export function withMetadata(object: JsonObject, metadata: JsonObject): JsonObject {
  return { ...object, metadata }
}
