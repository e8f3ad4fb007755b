import { fieldAt, listAt, withFields } from '../../../json/fields.ts'
import {
  canonicalJson,
  getOwn,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from '../../../json.ts'
import { itemSchema, memberSchema } from '../../../schema/elements.ts'
import { getGoType, printed } from '../../../schema/go/format.ts'
import type { TypeSchema } from '../../../schema/types.ts'
import { badRequest, plainError, type StatusError } from '../status.ts'
import { DELETE_FROM, hasStrategy, itemId, PATCH, RETAIN_KEYS, SET_ORDER } from './directives.ts'

type Member = JsonValue | undefined

/** The object after a strategic merge patch. Throws `StatusError` for a malformed patch. */
export function strategicMerge(
  object: JsonObject,
  patch: JsonObject,
  schema: TypeSchema,
): JsonObject {
  const directive = getOwn(patch, PATCH)
  if (directive === 'replace') return withFields(patch, { [PATCH]: undefined })
  if (directive === 'delete') return {}
  if (directive !== undefined) throw unknownDirective(patch)
  const retained = retainedMembers(object, patch)
  const names = new Set(Object.keys(patch).flatMap((key) => memberName(key) ?? []))
  const members = [...names].map((name) => {
    const [stored, change] = [getOwn(retained, name), getOwn(patch, name)]
    const order = getOwn(patch, SET_ORDER + name)
    const member = memberSchema(schema, name)
    const merged =
      order === undefined
        ? mergeMember(stored, change, member)
        : mergeOrdered(stored, change, order, member)
    return [name, without(merged, listAt(patch, DELETE_FROM + name))] as const
  })
  return withFields(retained, Object.fromEntries(members))
}

/** The member that a key of a patch is about. */
function memberName(key: string): string | undefined {
  const prefix = [SET_ORDER, DELETE_FROM].find((each) => key.startsWith(each)) ?? ''
  return key === RETAIN_KEYS ? undefined : key.slice(prefix.length)
}

function retainedMembers(object: JsonObject, patch: JsonObject): JsonObject {
  const list = getOwn(patch, RETAIN_KEYS)
  if (list === undefined) return object
  const names = new Set(listAt(list))
  const written = Object.keys(patch).filter((key) => memberName(key) === key && patch[key] !== null)
  if (!Array.isArray(list) || written.some((key) => !names.has(key))) {
    throw badRequest('invalid patch format of retainKeys')
  }
  return Object.fromEntries(Object.entries(object).filter(([key]) => names.has(key)))
}

function mergeMember(stored: Member, change: Member, schema: TypeSchema): Member {
  if (change === undefined) return stored
  if (isJsonObject(stored) && isJsonObject(change)) {
    return hasStrategy(schema, 'replace') ? change : strategicMerge(stored, change, schema)
  }
  if (!Array.isArray(stored) || !Array.isArray(change)) return newValue(change)
  return hasStrategy(schema, 'merge') ? mergeList(stored, change, schema) : change
}

/** With nothing to merge into, nulls are dropped, and so is every object with a `$patch`. */
function newValue(value: JsonValue): Member {
  if (value === null || hasDirective(value)) return undefined
  if (Array.isArray(value)) {
    return value.filter((item) => !hasDirective(item)).map((item) => newValue(item) ?? null)
  }
  if (!isJsonObject(value)) return value
  const members = Object.entries(value).map(([key, member]) => [key, newValue(member)] as const)
  return withFields({}, Object.fromEntries(members))
}

function mergeOrdered(
  stored: Member,
  change: Member,
  directive: JsonValue,
  list: TypeSchema,
): Member {
  const misfit = [directive, stored, change].find(
    (side) => side !== undefined && !Array.isArray(side),
  )
  if (misfit !== undefined)
    throw plainError(`expected a []interface {}, but received a ${getGoType(misfit)}`)
  const order = listAt(directive)
  const written = listAt(change).filter((item) => !hasDirective(item))
  if (order.length > 0 && !followsOrder(written, order, list)) {
    throw plainError(
      `The order in patch list:\n${printed(change)}\n doesn't match $setElementOrder list:\n${printed(order)}\n`,
    )
  }
  const merged = mergeMember(stored, change, list)
  if (!Array.isArray(merged)) return merged
  // The API server edits the stored list in place: new items fill the room of deleted ones, at its
  // end.
  const kept = undeleted(listAt(stored), listAt(change), list)
  const known = positionsIn(kept, list)
  const added = written.filter((item) => !known.has(itemId(item, list)))
  return inPatchOrder(merged, order, [...kept, ...added].slice(0, listAt(stored).length), list)
}

function mergeList(stored: JsonValue[], changes: JsonValue[], list: TypeSchema): JsonValue[] {
  if (changes.some((item) => isJsonObject(item) !== (list.patchMergeKey !== undefined))) {
    throw plainError(`list element types are not identical: ${printed([stored, changes])}`)
  }
  const kept = undeleted(stored, changes, list)
  const written = changes.filter((item) => !hasDirective(item))
  if (changes.some((item) => fieldAt(item, PATCH) === 'replace')) return written
  const merged = [...new Set(kept)]
  const positions = positionsIn(merged, list)
  for (const change of written) {
    const id = itemId(change, list)
    const index = positions.get(id) ?? merged.length
    const item = merged[index]
    positions.set(id, index)
    merged[index] =
      isJsonObject(item) && isJsonObject(change)
        ? strategicMerge(item, change, itemSchema(list))
        : change
  }
  return inPatchOrder(merged, written, kept, list)
}

function undeleted(stored: JsonValue[], changes: JsonValue[], list: TypeSchema): JsonValue[] {
  const deleted = new Set<string>()
  for (const change of changes.filter(hasDirective)) {
    const directive = fieldAt(change, PATCH)
    if (directive === 'merge')
      throw plainError('merging lists cannot yet be specified in the patch')
    if (directive === 'delete') deleted.add(itemId(change, list))
    else if (directive !== 'replace') throw unknownDirective(change)
  }
  return stored.filter((item) => !deleted.has(itemId(item, list)))
}

function without(list: Member, values: JsonValue[]): Member {
  if (!Array.isArray(list) || values.length === 0) return list
  const removedValues = new Set(values.map(canonicalJson))
  return list.filter((item) => !removedValues.has(canonicalJson(item)))
}

function hasDirective(value: JsonValue): boolean {
  return fieldAt(value, PATCH) !== undefined
}

function unknownDirective(holder: JsonValue): StatusError {
  return plainError(
    `unknown patch type: ${printed(fieldAt(holder, PATCH))} in map: ${printed(holder)}`,
  )
}

type Items = readonly JsonValue[]

/** Where each id first occurs. */
function positionsIn(items: Items, list: TypeSchema): Map<string, number> {
  return new Map(items.map((item, index) => [itemId(item, list), index] as const).reverse())
}

/**
 * Orders a merged list. The items that `wanted` names follow its order. Any other item comes as
 * late as it can without falling behind one that followed it in `stored`, so new items come first.
 */
function inPatchOrder(merged: Items, desired: Items, stored: Items, list: TypeSchema): JsonValue[] {
  const desiredAt = positionsIn(desired, list)
  const storedAt = positionsIn(stored, list)
  const ranked = merged.map((item) => {
    const id = itemId(item, list)
    return { item, turn: desiredAt.get(id) ?? -1, rank: storedAt.get(id) ?? -1 }
  })
  const named = ranked.filter(({ turn }) => turn >= 0).sort((a, b) => a.turn - b.turn)
  let reached = -1
  for (const entry of named) {
    reached = Math.max(reached, entry.rank)
    entry.rank = reached
  }
  const others = ranked.filter(({ turn }) => turn < 0)
  return [...named, ...others].sort((a, b) => a.rank - b.rank).map(({ item }) => item)
}

/** True when `order` names all the items, and in their order. */
function followsOrder(items: Items, order: Items, list: TypeSchema): boolean {
  const ids = items.map((item) => itemId(item, list))
  let found = 0
  for (const entry of order) if (itemId(entry, list) === ids[found]) found++
  return found === ids.length
}
