import { objectAt, objectsAt } from '#shared/apiserver/fields.ts'
import { isJsonObject, type JsonObject } from '#shared/json.ts'

export interface PodFields {
  /** A name that ends in `-` is used as `generateName`. */
  name: string
  image: string
  /** The image of an init container; none when absent. */
  init?: string
  namespace?: string
  annotations?: JsonObject
}

/** The default namespace of demo Pods. */
export const NAMESPACE = 'shop'

/** A Pod as a developer writes it. */
export function pod(fields: PodFields): JsonObject {
  const { name, image, init, namespace = NAMESPACE, annotations } = fields
  const named: JsonObject = name.endsWith('-') ? { generateName: name } : { name }
  const metadata = { ...named, namespace, ...(annotations === undefined ? {} : { annotations }) }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: {
      containers: [{ name: 'app', image }],
      ...(init !== undefined && { initContainers: [{ name: 'init', image: init }] }),
    },
  }
}

/** The Pod with another image in its container, as a careless or hostile webhook would leave it. */
export function withImage(object: JsonObject, image: string): JsonObject {
  const containers = objectsAt(object, 'spec', 'containers').map((one) => ({ ...one, image }))
  return { ...object, spec: { ...objectAt(object, 'spec'), containers } }
}

/** The Pod with one more label, as many webhooks add them. */
export function withLabel(object: JsonObject, key: string, value: string): JsonObject {
  const labels = { ...labelsOf(object), [key]: value }
  return { ...object, metadata: { ...metadataOf(object), labels } }
}

/** Images of a Pod's containers. */
export function imagesOf(object: JsonObject | null): string[] {
  const containers = isJsonObject(object?.spec) ? object.spec.containers : undefined
  if (!Array.isArray(containers)) return []
  return containers.flatMap((one) =>
    isJsonObject(one) && typeof one.image === 'string' ? [one.image] : [],
  )
}

export function annotationsOf(object: JsonObject | null): JsonObject {
  return objectAt(metadataOf(object), 'annotations')
}

export function labelsOf(object: JsonObject | null): JsonObject {
  return objectAt(metadataOf(object), 'labels')
}

/** Metadata of an object. */
export function metadataOf(object: JsonObject | null): JsonObject {
  return objectAt(object, 'metadata')
}
