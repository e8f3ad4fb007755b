import type { Operation } from '../../../../admission/types.ts'
import { objectAt, objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { RequestAttributes } from '../../context.ts'
import { resourceText } from '../../status.ts'

/** `pods`, `pods/resize` or `ingresses.networking.k8s.io`. */
export function getTarget({ resource: { gvr, subresource } }: RequestAttributes): string {
  return resourceText(gvr, subresource)
}

/** The request's object, if it is written to this target by one of these operations. */
export function written(
  request: RequestAttributes,
  target: string,
  ...operations: Operation[]
): JsonObject | undefined {
  const isMatch = operations.includes(request.operation) && getTarget(request) === target
  return isMatch ? (request.object ?? undefined) : undefined
}

export function withSpec(object: JsonObject, fields: JsonObject): JsonObject {
  return { ...object, spec: { ...objectAt(object, 'spec'), ...fields } }
}

export function getAnnotation(object: JsonObject, key: string): string | undefined {
  const annotations = objectAt(object, 'metadata', 'annotations')
  return Object.hasOwn(annotations, key) ? stringAt(annotations, key) : undefined
}

/** A Pod's lists of containers, and what messages call their items. */
export const CONTAINER_NOUNS = {
  initContainers: 'init container',
  containers: 'container',
  ephemeralContainers: 'ephemeral container',
} as const

export function getContainers(
  pod: JsonObject | null,
  lists = Object.keys(CONTAINER_NOUNS),
): JsonObject[] {
  return lists.flatMap((list) => objectsAt(pod, 'spec', list))
}
