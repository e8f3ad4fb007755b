import { randomUUID } from 'node:crypto'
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

/** Creates a Deployment in the namespace `shop`. */
export function createDeployment(name: string, image: string): JsonObject {
  const labels = { app: name }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'shop' },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'app', image }] } },
    },
  }
}

/** Creates the Pod that a Deployment's ReplicaSet would send. */
export function createPodOf(deployment: JsonObject): JsonObject {
  const template = objectAt(deployment, 'spec', 'template')
  const name = `${objectAt(deployment, 'metadata').name}-7d4b9c6f58`
  const owner = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid: randomUUID() }
  return withMetadata(
    { apiVersion: 'v1', kind: 'Pod', ...template },
    {
      generateName: `${name}-`,
      namespace: 'shop',
      ownerReferences: [{ ...owner, controller: true }],
    },
  )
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

/** Lists the images of the regular containers of a Pod, or of a Deployment's template. */
export function listImages(object: JsonObject | null): string[] {
  const pod = object?.kind === 'Deployment' ? objectAt(object, 'spec', 'template') : object
  return objectsAt(pod, 'spec', 'containers').map(({ image }) => String(image))
}

export function getAnnotations(pod: JsonObject | null): JsonObject {
  return objectAt(pod, 'metadata', 'annotations')
}
