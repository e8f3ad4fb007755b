import { randomUUID } from 'node:crypto'
import { objectsAt, stringAt } from '#shared/apiserver/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { getAnnotation, OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { readOutcomes } from '#shared/seal/record.ts'

/** An AdmissionReview as an API server sends it for a dry run of this object. */
export function createDryRunReview(object: Readonly<Record<string, unknown>>): {
  uid: string
  body: string
} {
  const uid = randomUUID()
  const kind = { group: '', version: 'v1', kind: 'Pod' }
  const resource = { group: '', version: 'v1', resource: 'pods' }
  const body = {
    kind: 'AdmissionReview',
    apiVersion: 'admission.k8s.io/v1',
    request: {
      uid,
      kind,
      resource,
      requestKind: kind,
      requestResource: resource,
      name: 'countersign-doctor',
      namespace: 'default',
      operation: 'CREATE',
      userInfo: { username: 'countersign-doctor', groups: ['system:authenticated'] },
      object,
      oldObject: null,
      dryRun: true,
      options: { kind: 'CreateOptions', apiVersion: 'meta.k8s.io/v1', dryRun: ['All'] },
    },
  }
  return { uid, body: JSON.stringify(body) }
}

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
