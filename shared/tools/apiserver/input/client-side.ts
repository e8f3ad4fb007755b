import { getName, objectAt, stringAt, withMetadata } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { MAX_ANNOTATIONS_BYTES } from '../../../limits/seal.ts'
import { NAMESPACE_NAME_LABEL } from '../../../policy/selector.ts'
import { withLastApplied } from '../merge/last-applied.ts'

/** Go writes `<` as `\u003c`, and nothing as more. */
const MAX_BYTES_PER_CHAR = 6
/** The longest number, with the punctuation around it. */
const MAX_SCALAR_BYTES = 32

/**
 * Client-side apply copies a manifest into one of its annotations. Says so if the API server would
 * refuse the result. `namespace` is empty for a cluster-scoped object.
 */
export function describeTooLarge(manifest: JsonObject, namespace: string): string | undefined {
  const cause = explainTooLarge(manifest, namespace)
  if (cause === undefined) return undefined
  return `${stringAt(manifest, 'kind')} ${getName(manifest)} is not sent with client-side "kubectl apply", which would fail: ${cause}. Use "kubectl apply --server-side", or ServerSideApply=true in Argo CD`
}

/**
 * Explains why the last-applied annotation makes an object too large for client-side apply, or
 * returns undefined if it does not. The text has neither the object's name nor advice.
 */
export function explainTooLarge(manifest: JsonObject, namespace: string): string | undefined {
  // The annotations count twice, since the copy has them too.
  if (2 * estimateBytes(manifest) < MAX_ANNOTATIONS_BYTES) return undefined
  const placed = withMetadata(manifest, { namespace: namespace || undefined })
  const plain = withLastApplied(placed, undefined)
  const bytes = countAnnotationBytes(withLastApplied(plain, plain))
  if (bytes <= MAX_ANNOTATIONS_BYTES || countAnnotationBytes(plain) > MAX_ANNOTATIONS_BYTES)
    return undefined
  return `its last-applied annotation brings its annotations to ${bytes} bytes, and the limit is ${MAX_ANNOTATIONS_BYTES}`
}

/** An upper bound of the size as JSON, which spares nearly all objects the encoding. */
function estimateBytes(value: JsonValue): number {
  if (typeof value === 'string') return MAX_SCALAR_BYTES + value.length * MAX_BYTES_PER_CHAR
  let bytes = MAX_SCALAR_BYTES
  if (Array.isArray(value)) for (const item of value) bytes += estimateBytes(item)
  else if (isJsonObject(value))
    for (const key in value) bytes += estimateBytes(key) + estimateBytes(value[key] ?? null)
  return bytes
}

function countAnnotationBytes(object: JsonObject): number {
  const texts = Object.entries(objectAt(object, 'metadata', 'annotations')).flat()
  return new TextEncoder().encode(texts.join('')).length
}

/** Names the labels that an apply takes from a Namespace, since they switch policies on and off. */
export function describeLostLabels(before: JsonObject, after: JsonObject): string | undefined {
  const kept = objectAt(after, 'metadata', 'labels')
  const lost = Object.keys(objectAt(before, 'metadata', 'labels')).filter(
    (key) => key !== NAMESPACE_NAME_LABEL && !Object.hasOwn(kept, key),
  )
  if (before.kind !== 'Namespace' || lost.length === 0) return undefined
  return `namespace ${getName(before)} loses the labels that its manifest no longer has: ${lost.join(', ')}. Policies and Pod Security see it without them, although a tool with a field manager of its own would keep them`
}
