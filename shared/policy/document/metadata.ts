import { isRecord } from '../../json.ts'
import { isNamespace, isSubdomain } from '../names.ts'
import { SHORT_NAME_SUFFIX, URL_HASH_SUFFIX } from '../types.ts'
import type { LoadOptions } from './options.ts'
import {
  anything,
  defaulted,
  mapOf,
  nonBlank,
  type ObjectOf,
  object,
  optional,
  own,
  required,
  type Shape,
  text,
} from './shape.ts'

/** A name that must satisfy a predicate, with the API server's error wording. */
export function named(isRight: (name: string) => boolean, what: string): Shape<string> {
  return (value, path, errors) => {
    const name = nonBlank(value, path, errors)
    if (name === undefined || isRight(name)) return name
    return errors.add(path, `Invalid value: ${JSON.stringify(name)}: ${what}`)
  }
}

const subdomain = named(isSubdomain, 'must be a DNS-1123 subdomain')
const unreserved = named(
  (name) => !name.endsWith(URL_HASH_SUFFIX),
  `names that end in ${URL_HASH_SUFFIX} are reserved for the hashes in webhook URLs`,
)

const notShort = named(
  (name) => !name.endsWith(SHORT_NAME_SUFFIX),
  `names that end in ${SHORT_NAME_SUFFIX} are reserved for the short names in webhook URLs`,
)

const objectName: Shape<string> = (value, path, errors) =>
  subdomain(value, path, errors) && unreserved(value, path, errors) && notShort(value, path, errors)

const fields = {
  name: required(objectName),
  labels: optional(mapOf(text)),
  annotations: optional(mapOf(text)),
  // The API server adds these, so documents read back from a cluster have them.
  creationTimestamp: optional(anything),
  deletionGracePeriodSeconds: optional(anything),
  deletionTimestamp: optional(anything),
  finalizers: optional(anything),
  generateName: optional(anything),
  generation: optional(anything),
  managedFields: optional(anything),
  ownerReferences: optional(anything),
  resourceVersion: optional(anything),
  selfLink: optional(anything),
  uid: optional(anything),
}

/**
 * `metadata` of a cluster-scoped object. A namespace is dropped, as the API server drops it, because
 * kustomize gives its `namespace` to every custom resource.
 */
export const clusterMetadata = object({ ...fields, namespace: optional(() => undefined) })

const namespace = named(isNamespace, 'must be a DNS-1123 label')

/** Parsed `metadata` of a namespaced object. */
export type NamespacedMetadata = ObjectOf<typeof fields> & { namespace: string }

/** `metadata` of a namespaced object. `fallback` is the default namespace. */
export function namespacedMetadata(
  kind: string,
  fallback: string | undefined,
): Shape<NamespacedMetadata> {
  const missing = `a ${kind} belongs to a namespace: set metadata.namespace`
  const field =
    fallback === undefined ? required(namespace, missing) : defaulted(namespace, () => fallback)
  const shape = object({ ...fields, namespace: field })
  return (value, path, errors) => shape(withoutEmpty(value), path, errors)
}

/** Kubernetes treats an empty namespace as absent. */
function withoutEmpty(value: unknown): unknown {
  const isEmpty = typeof value === 'object' && value !== null && 'namespace' in value
  return isEmpty && value.namespace === '' ? { ...value, namespace: undefined } : value
}

/**
 * An annotation of a raw document. Undefined unless it is a string; the schema reports the rest.
 */
export function annotationOf(document: Record<string, unknown>, name: string): string | undefined {
  const metadata = own(document, 'metadata')
  const annotations = isRecord(metadata) ? own(metadata, 'annotations') : undefined
  const value = isRecord(annotations) ? own(annotations, name) : undefined
  return typeof value === 'string' ? value : undefined
}

/** The name and, if namespaced, the namespace of a raw document. Undefined if either is missing. */
export function nameOf(
  value: Record<string, unknown>,
  isNamespaced: boolean,
  { defaultNamespace }: LoadOptions,
): { name: string; namespace?: string } | undefined {
  const meta = own(value, 'metadata')
  const name = isRecord(meta) ? own(meta, 'name') : undefined
  if (!isRecord(meta) || typeof name !== 'string') return undefined
  if (!isNamespaced) return { name }
  const found = own(meta, 'namespace') || defaultNamespace
  return typeof found === 'string' ? { name, namespace: found } : undefined
}
