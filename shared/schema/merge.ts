import { objectAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue, setOwn } from '../json.ts'
import {
  isGranularList,
  isGranularObject,
  itemSchema,
  listElements,
  type MergeElement,
  memberSchema,
} from './elements.ts'
import type { TypeSchema } from './types.ts'

/**
 * The atomic lists, maps and structs that a configuration sets, such as `.spec.containers[0].args`.
 * The API server looks inside these too, but only at declared fields: not at the entries of a map.
 */
export function atomicPaths(applied: JsonValue, schema: TypeSchema, path = ''): string[] {
  if (Array.isArray(applied)) {
    const inner = applied.flatMap((item, index) =>
      atomicPaths(item, itemSchema(schema), `${path}[${index}]`),
    )
    return isGranularList(applied, schema) ? inner : [path, ...inner]
  }
  const inner = Object.entries(objectAt(applied)).flatMap(([name, value]) => {
    const field = schema.fields?.get(name)
    return field ? atomicPaths(value, field, `${path}.${name}`) : []
  })
  return isJsonObject(applied) && schema.topology === 'atomic' ? [path, ...inner] : inner
}

/**
 * The live object with an apply configuration merged in by the schema's list and map types. What
 * the configuration leaves out stays. It must have passed `schemaMismatch`.
 */
export function mergeMembers(
  live: JsonObject,
  applied: JsonObject,
  schema: TypeSchema,
): JsonObject {
  const merged = { ...live }
  for (const [name, value] of Object.entries(applied)) {
    setOwn(merged, name, mergeValue(getOwn(live, name), value, memberSchema(schema, name)))
  }
  return merged
}

function mergeValue(
  live: JsonValue | undefined,
  applied: JsonValue,
  schema: TypeSchema,
): JsonValue {
  if (isGranularObject(live, schema) && isJsonObject(applied))
    return mergeMembers(live, applied, schema)
  const elements = listElements(live, schema) ?? []
  if (isGranularList(applied, schema))
    return mergeItems(elements, listElements(applied, schema) ?? [])
  // Null names no element, so it removes none.
  return applied === null && elements.length > 0 ? (live ?? null) : applied
}

/**
 * Applied items keep their order. Each comes after the live items that precede the next item that
 * both lists have, so new items go to the end unless they are written before an existing one.
 */
function mergeItems(live: MergeElement[], applied: MergeElement[]): JsonValue[] {
  const existing = new Map<string, { index: number; value?: JsonValue }>()
  for (const [index, { id, value }] of live.entries()) {
    const first = existing.get(id)
    // Items that share a key are all replaced by the applied one.
    existing.set(id, first ? { index: first.index } : { index, value })
  }
  const ranks: number[] = []
  let reached = -1
  for (const [position, { id }] of applied.entries()) {
    const index = existing.get(id)?.index
    if (index === undefined) continue
    reached = index > reached ? index : live.length
    while (ranks.length <= position) ranks.push(reached)
  }
  const named = new Set(applied.map(({ id }) => id))
  const others = live.flatMap(({ id, value }, rank) => (named.has(id) ? [] : [{ value, rank }]))
  const merged = applied.map(({ id, value, schema }, position) => ({
    value: mergeValue(existing.get(id)?.value, value, schema),
    rank: ranks[position] ?? live.length,
  }))
  return [...others, ...merged].sort((a, b) => a.rank - b.rank).map(({ value }) => value)
}
