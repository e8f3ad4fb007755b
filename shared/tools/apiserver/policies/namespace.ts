import { withFields } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { NAMESPACES } from '../match.ts'
import { notFound } from '../status.ts'

/**
 * Supplies `namespaceObject`, which is null outside namespaces and for a Namespace itself. Throws
 * 404 if the namespace does not exist, whatever the failure policy.
 */
export function namespaceSupplier(
  { resource, namespace }: RequestAttributes,
  context: ChainContext,
): () => JsonObject | null {
  if (!resource.isNamespaced) return () => null
  if (context.cluster.isComplete && context.namespace(namespace) === undefined) {
    throw notFound(NAMESPACES, namespace)
  }
  return () => withoutKind(context.namespace(namespace) ?? {})
}

/** A built-in object as the API server's caches hold it. */
export function withoutKind(object: JsonObject): JsonObject {
  return withFields(object, { apiVersion: undefined, kind: undefined })
}
