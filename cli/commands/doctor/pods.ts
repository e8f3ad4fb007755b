import { objectsAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { readOutcomes } from '#shared/seal/record.ts'

export function createTestPod(
  image?: string,
  annotations?: Readonly<Record<string, string>>,
): Record<string, unknown> {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      name: 'countersign-doctor',
      namespace: 'default',
      ...(annotations && { annotations }),
    },
    spec: { containers: image === undefined ? [] : [{ name: 'doctor', image }] },
  }
}

/** The image of a Pod from `createTestPod`, also after a patch. */
export function getImage(pod: Record<string, unknown>): string | undefined {
  // The Pod is JSON.
  const [container] = objectsAt(pod as JsonObject, 'spec', 'containers')
  return container && stringAt(container, 'image')
}

/** What mutate recorded for each policy on a Pod from `createTestPod`. */
export function getOutcomes(pod: Record<string, unknown>): ReturnType<typeof readOutcomes> {
  // The Pod is JSON.
  return readOutcomes(getAnnotation(pod as JsonObject, OUTCOMES_ANNOTATION) ?? '{}')
}

/** The ImageReview that the API server sends when a Pod with this image is created. */
export function createImageReviewBody(image?: string): string {
  return JSON.stringify({
    kind: 'ImageReview',
    apiVersion: 'imagepolicy.k8s.io/v1alpha1',
    metadata: {},
    spec: { containers: image === undefined ? [] : [{ image }], namespace: 'default' },
    status: { allowed: false },
  })
}
