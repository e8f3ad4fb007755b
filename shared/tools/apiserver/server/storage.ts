import { objectAt, stringAt, withMetadata } from '../../../json/fields.ts'
import { isJsonEqual, isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { MAX_STORED_BYTES } from '../../../limits/api-server.ts'
import { DecodeError, type TypeSchema } from '../../../schema/types.ts'
import { getTypeMeta } from '../api-version.ts'
import type { ServedKind } from '../catalog.ts'
import { toEncoded } from '../encode.ts'
import { mergePatch } from '../merge/merge-patch.ts'
import { badRequest, tooLargeToStore } from '../status.ts'
import { inNamespace, isLargerThan } from './body.ts'
import type { RoutedRequest } from './route.ts'
import { asStored, pastContext } from './stored.ts'

/**
 * Attempts to write an object that keeps changing. The API server goes on until the request times
 * out, which in simulated time may be never.
 */
const MAX_WRITE_ATTEMPTS = 10

/** The object that the request is about, in the version of the request. */
export function readStored(routed: RoutedRequest): JsonObject | undefined {
  const { request, parent, namespace, name, run } = routed
  run.begin('request', 'stored object')
  if (request.stored === undefined) {
    const found = run.cluster.get(parent.gvr, namespace, name)
    return found && inRequestedVersion(found, routed)
  }
  const kind = storedKind(request.stored, routed)
  const decoded = inNamespace(kind.withDefaults(kind.decode(request.stored).object), namespace)
  return asStored(inRequestedVersion(decoded, routed), parent, pastContext(run.cluster, run.now()))
}

export function inRequestedVersion(stored: JsonObject, routed: RoutedRequest): JsonObject {
  const { parent, run } = routed
  return toEncoded(run.cluster.catalog.convert(stored, storedKind(stored, routed), parent.kind))
}

function storedKind(stored: JsonObject, { parent, run }: RoutedRequest): ServedKind {
  const { catalog } = run.cluster
  const own = catalog.resourceOf(stringAt(stored, 'apiVersion'), stringAt(stored, 'kind'))
  if (own === parent || (own && catalog.equivalents(parent).includes(own))) return own.kind
  throw badRequest(`the stored object is not a ${parent.kind.gvk.kind}`)
}

/** Managed fields are not simulated. Only server-side apply reads those that were given. */
export function withoutManagedFields(object: JsonObject): JsonObject {
  return withMetadata(object, { managedFields: undefined })
}

/** Runs `attempt`, and again on the new object whenever another client changed it in the meantime. */
export async function untilUnchanged<T>(
  first: JsonObject,
  { request, parent, run }: RoutedRequest,
  attempt: (stored: JsonObject) => Promise<T>,
): Promise<T> {
  let stored = first
  for (let count = 1; ; count++) {
    const result = await attempt(stored)
    const patches = run.concurrentChanges.splice(0)
    if (patches.length === 0 || request.dryRun) return result
    run.begin('storage', 'storage')
    const patched = patches.reduce((object, patch) => mergePatch(object, patch), stored)
    const changed = parent.kind.decode(patched).object
    if (isJsonEqual(stored, changed)) return result
    const reason = 'another client changed the stored object, so admission starts over'
    run.end({ outcome: 'skipped', reason })
    if (count === MAX_WRITE_ATTEMPTS) run.spend(run.remainingMs())
    const resourceVersion = String(Number(stringAt(stored, 'metadata', 'resourceVersion')) + 1)
    stored = withMetadata(changed, { resourceVersion })
    run.attempt++
  }
}

/** Stores what `admit` gives, and leaves in `run.object` what a client would read back. */
export async function store(
  routed: RoutedRequest,
  admit: () => Promise<JsonObject>,
): Promise<void> {
  if (write(await admit(), routed)) return
  const reason = 'the object is too large, so the API server tries again without managed fields'
  routed.run.end({ outcome: 'skipped', reason })
  routed.run.attempt++
  if (!write(await admit(), routed)) throw tooLargeToStore()
}

/** False if the object is too large. */
function write(object: JsonObject, { request, resource: { kind }, run }: RoutedRequest): boolean {
  run.begin('storage', 'storage')
  run.object = run.isTraced ? readBack(object, kind) : object
  const reason = 'the object is pruned and defaulted once more when it is stored'
  run.endChange(object, run.object, { reason })
  return request.dryRun === true || !isLargerThan(run.object, MAX_STORED_BYTES)
}

function readBack(object: JsonObject, kind: ServedKind): JsonObject {
  const pruned = kind.custom
    ? withValidMetadata(object, kind)
    : withoutEmptyLists(object, kind.schema)
  return kind.withDefaults(toEncoded(kind.decode(pruned).object))
}

/** Built-in objects are stored as protobuf, which cannot tell an empty list from none. */
function withoutEmptyLists(object: JsonObject, { fields }: TypeSchema): JsonObject {
  const inner = (value: JsonValue, schema: TypeSchema | undefined): JsonValue => {
    if (isJsonObject(value) && schema?.type === 'struct') return withoutEmptyLists(value, schema)
    if (!Array.isArray(value) || schema?.type !== 'list') return value
    return value.length === 0 ? null : value.map((item) => inner(item, schema.items))
  }
  const members = Object.entries(object)
  return Object.fromEntries(members.map(([key, value]) => [key, inner(value, fields?.get(key))]))
}

/** A metadata field of the wrong type is dropped entirely: one numeric label removes all labels. */
function withValidMetadata(object: JsonObject, kind: ServedKind): JsonObject {
  const valid = Object.entries(objectAt(object, 'metadata')).filter(([key, value]) => {
    try {
      kind.decode({ ...getTypeMeta(kind.gvk), metadata: { [key]: value } })
      return true
    } catch (thrown) {
      if (thrown instanceof DecodeError) return false
      throw thrown
    }
  })
  return { ...object, metadata: Object.fromEntries(valid) }
}
