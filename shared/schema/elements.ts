import { fieldAt } from '../json/fields.ts'
import { goJson, isJsonObject, type JsonObject, type JsonValue, stringifyJson } from '../json.ts'
import type { TypeSchema } from './types.ts'

/** A member or list item that is merged and owned on its own. */
export interface MergeElement {
  /** As `managedFields` spell it: `f:image`, `k:{"name":"web"}` or `v:"text"`. */
  id: string
  /** As messages spell it: `.image`, `[name="web"]` or `[="text"]`. */
  step: string
  value: JsonValue
  schema: TypeSchema
}

export function isGranularObject(
  value: JsonValue | undefined,
  schema: TypeSchema,
): value is JsonObject {
  return isJsonObject(value) && schema.type !== 'scalar' && schema.topology !== 'atomic'
}

export function isGranularList(
  value: JsonValue | undefined,
  schema: TypeSchema,
): value is JsonValue[] {
  return Array.isArray(value) && (schema.topology === 'map' || schema.topology === 'set')
}

/** The elements of a value in their order, or undefined for one that is only replaced as a whole. */
export function listElements(
  value: JsonValue | undefined,
  schema: TypeSchema,
): MergeElement[] | undefined {
  if (isGranularList(value, schema)) return value.map((item) => itemElement(item, schema))
  if (!isGranularObject(value, schema)) return undefined
  return Object.entries(value).map(([name, member]) => ({
    id: `f:${name}`,
    step: `.${name}`,
    value: member,
    schema: memberSchema(schema, name),
  }))
}

/** The value that consists of these elements, and is a list if `like` is one. */
export function assemble(elements: readonly MergeElement[], like: JsonValue): JsonValue {
  if (Array.isArray(like)) return elements.map(({ value }) => value)
  return Object.fromEntries(elements.map(({ step, value }) => [step.slice(1), value]))
}

/** The id of an item that has none of its list's keys. */
export const KEYLESS = 'k:{}'

/** A key that is left out counts with its default, as `protocol` does for a port. */
function itemElement(value: JsonValue, list: TypeSchema): MergeElement {
  const schema = itemSchema(list)
  if (list.topology === 'set') {
    const text = goJson(value)
    return { id: `v:${text}`, step: `[=${text}]`, value, schema }
  }
  const keys = (list.keys ?? []).toSorted().flatMap((name) => {
    const key = fieldAt(value, name) ?? memberSchema(schema, name).default
    return key === undefined ? [] : [[name, key] as const]
  })
  const step = `[${keys.map(([name, key]) => `${name}=${stringifyJson(key)}`).join(',')}]`
  return { id: `k:${goJson(Object.fromEntries(keys))}`, step, value, schema }
}

export const UNTYPED: TypeSchema = { type: 'any' }

export function memberSchema(schema: TypeSchema, name: string): TypeSchema {
  return schema.fields?.get(name) ?? itemSchema(schema)
}

export function itemSchema(schema: TypeSchema): TypeSchema {
  return schema.items ?? UNTYPED
}
