import { fieldAt, listAt, objectAt, stringsAt } from '../../../../../json/fields.ts'
import {
  canonicalJson,
  getOwn,
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from '../../../../../json.ts'
import type { ObjectField } from '../field.ts'

export const LIST_TYPE = 'x-kubernetes-list-type'
export const MAP_KEYS = 'x-kubernetes-list-map-keys'
export const MAP_TYPE = 'x-kubernetes-map-type'
export const EMBEDDED = 'x-kubernetes-embedded-resource'
export const INT_OR_STRING = 'x-kubernetes-int-or-string'
export const RULES = 'x-kubernetes-validations'

/** A value of a custom resource with its OpenAPI schema. */
export interface SchemaNode {
  field: ObjectField
  schema: JsonObject
  /** The stored value. The items of a list have one only if the list is a map. */
  old?: JsonValue | undefined
}

/** Validation ratchets: what an update leaves as it was need not fit a schema that has changed since. */
export function isUnchanged({ field, old }: SchemaNode): boolean {
  return old !== undefined && isJsonEqual(field.value, old)
}

export function memberSchema(schema: JsonObject, name: string): JsonObject | undefined {
  const found = fieldAt(schema, 'properties', name) ?? schema.additionalProperties
  return isJsonObject(found) ? found : undefined
}

/** The schema at a path such as `.limits['example.com/gpu']`, or why there is none. */
export function followPath(root: JsonObject, path: string): JsonObject | string {
  let schema = root
  for (const [step, plain, bracketed] of path.matchAll(
    /\.([^.[\]]*)|\['((?:\\.|[^'\\])*)'\]|[^.[]+|\[/g,
  )) {
    const name = plain ?? bracketed?.replace(/\\(.)/g, '$1')
    if (name === undefined) return `expected [ or . but got: ${step}`
    const member = schema.properties
      ? fieldAt(schema, 'properties', name)
      : schema.additionalProperties
    if (member === undefined || name === '') return 'does not refer to a valid field'
    schema = objectAt(member)
  }
  return schema
}

/** What tells an item of a set or a map list from the others. */
export function getIdentity(item: JsonValue, list: JsonObject): JsonValue {
  if (list[LIST_TYPE] !== 'map' || !isJsonObject(item)) return item
  const keys = stringsAt(list, MAP_KEYS).filter((key) => Object.hasOwn(item, key))
  return Object.fromEntries(keys.sort().map((key) => [key, getOwn(item, key) ?? null]))
}

export function itemKey(item: JsonValue, list: JsonObject): string {
  return canonicalJson(getIdentity(item, list))
}

/** The items or members that have a schema. OpenAPI validation writes `map.key`, the rest `map[key]`. */
export function childNodes(
  { field, schema, old }: SchemaNode,
  keys: 'dotted' | 'bracketed' = 'bracketed',
): SchemaNode[] {
  if (Array.isArray(field.value)) {
    const stored = new Map(
      (schema[LIST_TYPE] === 'map' ? listAt(old) : []).map((item) => [itemKey(item, schema), item]),
    )
    return field.items.map((item) => ({
      field: item,
      schema: objectAt(schema, 'items'),
      old: stored.size > 0 ? stored.get(itemKey(item.value, schema)) : undefined,
    }))
  }
  return field.keys.sort().flatMap((name) => {
    const member = memberSchema(schema, name)
    const child = schema.properties || keys === 'dotted' ? field.at(name) : field.key(name)
    return member ? [{ field: child, schema: member, old: fieldAt(old, name) }] : []
  })
}

export function visitNodes(node: SchemaNode, visit: (each: SchemaNode) => void): void {
  visit(node)
  for (const child of childNodes(node)) visitNodes(child, visit)
}
