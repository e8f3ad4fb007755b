import { objectAt, objectsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'

/** Creates a Pod in the namespace `shop`. A name that ends in `-` is used as `generateName`. */
export function createPod(name: string, image: string, initImage?: string): JsonObject {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { [name.endsWith('-') ? 'generateName' : 'name']: name, namespace: 'shop' },
    spec: {
      containers: [{ name: 'app', image }],
      ...(initImage !== undefined && { initContainers: [{ name: 'init', image: initImage }] }),
    },
  }
}

/** Returns a copy of the Pod with another image in its container. */
export function withImage(pod: JsonObject, image: string): JsonObject {
  const containers = objectsAt(pod, 'spec', 'containers').map((one) => ({ ...one, image }))
  return { ...pod, spec: { ...objectAt(pod, 'spec'), containers } }
}

/** Returns a copy of the Pod with these metadata fields replaced. */
export function withMetadata(pod: JsonObject, fields: JsonObject): JsonObject {
  return { ...pod, metadata: { ...objectAt(pod, 'metadata'), ...fields } }
}

/** Lists the images of a Pod's regular containers. */
export function listImages(pod: JsonObject | null): string[] {
  return objectsAt(pod, 'spec', 'containers').map(({ image }) => String(image))
}

export function getAnnotations(pod: JsonObject | null): JsonObject {
  return objectAt(pod, 'metadata', 'annotations')
}
