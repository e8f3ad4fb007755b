import { fieldAt, listAt, objectAt, stringAt, withMetadata } from '../../../json/fields.ts'
import {
  getOwn,
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { itemSchema, memberSchema, UNTYPED } from '../../../schema/elements.ts'
import { DecodeError, type TypeSchema } from '../../../schema/types.ts'
import type { ServedKind } from '../catalog.ts'
import { badRequest } from '../status.ts'
import type { RequestPatch } from '../types.ts'
import { DELETE_FROM, hasStrategy, itemId, PATCH, RETAIN_KEYS, SET_ORDER } from './directives.ts'
import { hasLastApplied, LAST_APPLIED, lastApplied, withLastApplied } from './last-applied.ts'

/** One value as it was last applied, as it is stored, and as the manifest has it. */
interface Versions<Value> {
  last: Value
  live: Value
  desired: Value
}

type Entry = [string, JsonValue]

/**
 * The patch of a client-side `kubectl apply`: it sets what differs from the stored object, and
 * removes what the last applied manifest had and this one has not. A stored object without a uid
 * is itself that manifest, so neither side gets kubectl's annotation. Throws `StatusError`.
 */
export function kubectlApplyPatch(
  stored: JsonObject,
  manifest: JsonObject,
  kind: ServedKind,
): RequestPatch {
  const isManifest = stringAt(stored, 'metadata', 'uid') === '' && !hasLastApplied(stored)
  const last = isManifest ? stored : lastApplied(stored)
  if (last === undefined && hasLastApplied(stored)) {
    throw badRequest(`the annotation ${LAST_APPLIED} of the stored object is not a JSON object`)
  }
  const placed = withMetadata(manifest, { namespace: fieldAt(stored, 'metadata', 'namespace') })
  const plain = withLastApplied(placed, undefined)
  const versions = isManifest
    ? { last: stored, live: withLastApplied(defaulted(stored, kind), undefined), desired: plain }
    : { last: last ?? {}, live: stored, desired: withLastApplied(plain, plain) }
  return kind.custom
    ? { type: 'merge', body: objectPatch(versions, UNTYPED, false) }
    : { type: 'strategic', body: objectPatch(versions, kind.schema, false) }
}

function defaulted(manifest: JsonObject, kind: ServedKind): JsonObject {
  try {
    return kind.withDefaults(kind.decode(manifest).object)
  } catch (thrown) {
    throw thrown instanceof DecodeError ? badRequest(thrown.message) : thrown
  }
}

/** In a union, such as the source of a volume, even members that nobody applied have to go. */
function objectPatch(
  { last, live, desired }: Versions<JsonObject>,
  schema: TypeSchema,
  isUnion: boolean,
): JsonObject {
  const listRemoved = (object: JsonObject) =>
    Object.keys(object).filter((name) => !Object.hasOwn(desired, name))
  const changes = Object.entries(desired).flatMap(([name, value]) => {
    const versions = {
      last: getOwn(last, name) ?? null,
      live: getOwn(live, name) ?? null,
      desired: value,
    }
    return memberPatch(name, versions, memberSchema(schema, name))
  })
  for (const name of listRemoved(last)) changes.push([name, null])
  const retained = isUnion ? Object.keys(desired).filter((name) => desired[name] !== null) : []
  if (retained.length > 0 && changes.length + listRemoved(live).length > 0) {
    changes.push([RETAIN_KEYS, retained.sort()])
  }
  return Object.fromEntries(changes)
}

function memberPatch(
  name: string,
  { last, live, desired }: Versions<JsonValue>,
  schema: TypeSchema,
): Entry[] {
  if (isJsonObject(live) && isJsonObject(desired) && !hasStrategy(schema, 'replace')) {
    const patch = objectPatch(
      { last: objectAt(last), live, desired },
      schema,
      hasStrategy(schema, 'retainKeys'),
    )
    return Object.keys(patch).length > 0 ? [[name, patch]] : []
  }
  if (Array.isArray(live) && Array.isArray(desired) && hasStrategy(schema, 'merge')) {
    return listPatch(name, { last: listAt(last), live, desired }, schema)
  }
  return isJsonEqual(live, desired) ? [] : [[name, desired]]
}

function listPatch(name: string, versions: Versions<JsonValue[]>, list: TypeSchema): Entry[] {
  const key = list.patchMergeKey
  const reference = (item: JsonValue) =>
    key === undefined ? item : { [key]: fieldAt(item, key) ?? null }
  const last = byOccurrence(versions.last, list)
  const live = byOccurrence(versions.live, list)
  const desired = byOccurrence(versions.desired, list)
  const changed = [...desired].flatMap(([id, item]) => {
    const sides = {
      last: objectAt(last.get(id)),
      live: objectAt(live.get(id) ?? item),
      desired: objectAt(item),
    }
    const patch = objectPatch(sides, itemSchema(list), hasStrategy(list, 'retainKeys'))
    if (!live.has(id)) return [withDeletions(item, patch, itemSchema(list))]
    return Object.keys(patch).length > 0 ? [{ ...objectAt(reference(item)), ...patch }] : []
  })
  const removed = [...last]
    .filter(([id]) => !desired.has(id))
    .map(([, item]) => reference(item))
    .sort((a, b) => compareTexts(itemId(a, list), itemId(b, list)))
  // kubectl sorts a stored list of plain values, such as finalizers, before it compares the order.
  const isInOrder =
    key === undefined
      ? isJsonEqual([...versions.live].sort(), versions.desired)
      : isJsonEqual([...live.keys()], [...desired.keys()])
  if (isInOrder && changed.length + removed.length === 0) return []
  const deletions = removed.filter(isJsonObject).map((item) => ({ ...item, [PATCH]: 'delete' }))
  const lists: [string, JsonValue[]][] = [
    [SET_ORDER + name, versions.desired.map(reference)],
    [name, [...changed, ...deletions]],
    [DELETE_FROM + name, key === undefined ? removed : []],
  ]
  return lists.filter(([, items]) => items.length > 0)
}

/**
 * Adds the patch's deletions to a value that is sent whole because somebody else removed it from
 * the cluster. kubectl still sends the deletions since the last apply. The API server has nothing
 * to merge them into, and stores them as values.
 */
function withDeletions(
  value: JsonValue,
  patch: JsonValue | undefined,
  schema: TypeSchema,
): JsonValue {
  if (isJsonObject(value) && isJsonObject(patch)) {
    const members = Object.entries(value).map(([name, member]) => [
      name,
      withDeletions(member, getOwn(patch, name), memberSchema(schema, name)),
    ])
    return { ...patch, ...Object.fromEntries(members) }
  }
  if (!Array.isArray(value) || !Array.isArray(patch)) return value
  const patches = new Map(patch.map((item) => [itemId(item, schema), item]))
  return [
    ...value.map((item) =>
      withDeletions(item, patches.get(itemId(item, schema)), itemSchema(schema)),
    ),
    ...patch.filter((item) => fieldAt(item, PATCH) === 'delete'),
  ]
}

/** Merge keys may repeat, as a port's number does for TCP and UDP. Such items pair up in turn. */
function byOccurrence(items: JsonValue[], list: TypeSchema): Map<string, JsonValue> {
  const counts = new Map<string, number>()
  return new Map(
    items.map((item) => {
      const id = itemId(item, list)
      counts.set(id, (counts.get(id) ?? 0) + 1)
      return [`${counts.get(id)} ${id}`, item]
    }),
  )
}
