import { fromBase64 } from '../../../../../bytes.ts'
import { parseTimestamp } from '../../../../../cel/library/time.ts'
import type { TypeName } from '../../../../../cel/types.ts'
import { CelError, type CelResult, type CelValue, double } from '../../../../../cel/values.ts'
import { fieldAt, listAt, objectAt, stringAt } from '../../../../../json/fields.ts'
import { isJsonObject, JsonDouble, type JsonObject, type JsonValue } from '../../../../../json.ts'
import { EMBEDDED, INT_OR_STRING, itemKey, LIST_TYPE, memberSchema } from './node.ts'
import { parseDurationText } from './strings.ts'

// The type and the value that `self` has in a validation rule.

const RESERVED =
  /^(true|false|null|in|as|break|const|continue|else|for|function|if|import|let|loop|package|namespace|return|var|void|while)$/
const ESCAPES: Readonly<Record<string, string>> = {
  __: 'underscores',
  '.': 'dot',
  '-': 'dash',
  '/': 'slash',
}

const SCALARS = new Map([
  ['boolean', 'bool'],
  ['integer', 'int'],
  ['number', 'double'],
  ['string', 'string'],
])
const FORMATS = new Map<string, { type: TypeName; parse(text: string): CelResult | undefined }>([
  ['byte', { type: 'bytes', parse: fromBase64 }],
  [
    'date',
    { type: 'google.protobuf.Timestamp', parse: (text) => parseTimestamp(`${text}T00:00:00Z`) },
  ],
  ['date-time', { type: 'google.protobuf.Timestamp', parse: parseTimestamp }],
  ['duration', { type: 'google.protobuf.Duration', parse: parseDurationText }],
])

const TEXT = { type: 'string' }

/** A reserved word can be selected with and without its escape. */
function getIdentifiers(name: string): string[] {
  return RESERVED.test(name)
    ? [`__${name}__`, name]
    : [name.replace(/__|[./-]/g, (found) => `__${ESCAPES[found]}__`)]
}

/** A value without a `type` is hidden from rules, and so is a list or map of such values. */
export function hasCelType(schema: JsonObject): boolean {
  const inner = schema.type === 'array' ? schema.items : schema.additionalProperties
  return isJsonObject(inner) ? hasCelType(inner) : Boolean(schema.type || schema[INT_OR_STRING])
}

/** The CEL type of a schema. The object types that it needs are added to `objects`. */
export function selfType(
  schema: JsonObject,
  objects: Map<string, Record<string, TypeName>>,
): TypeName {
  const type = schema[INT_OR_STRING] ? '' : stringAt(schema, 'type')
  if (type === 'array') return `list(${selfType(objectAt(schema, 'items'), objects)})`
  if (type !== 'object') return getFormat(schema)?.type ?? SCALARS.get(type) ?? 'dyn'
  if (isJsonObject(schema.additionalProperties))
    return `map(string, ${selfType(schema.additionalProperties, objects)})`
  const fields = Object.entries(getProperties(schema)).flatMap(([name, member]) => {
    if (!hasCelType(objectAt(member))) return []
    const memberType = selfType(objectAt(member), objects)
    return getIdentifiers(name).map((identifier) => [identifier, memberType])
  })
  const name = `selfType${objects.size}`
  objects.set(name, Object.fromEntries(fields))
  return name
}

function getProperties(schema: JsonObject): JsonObject {
  const own = objectAt(schema, 'properties')
  if (!schema[EMBEDDED]) return own
  const properties = { ...objectAt(own, 'metadata', 'properties'), name: TEXT, generateName: TEXT }
  return { ...own, apiVersion: TEXT, kind: TEXT, metadata: { type: 'object', properties } }
}

function getFormat(schema: JsonObject) {
  return schema.type === 'string' ? FORMATS.get(stringAt(schema, 'format')) : undefined
}

/**
 * A value as a rule sees it. Sets and map lists are equal in any order, so those of `oldSelf` are
 * put in the order that they have in `like`, the new value.
 */
export function selfValue(value: JsonValue, schema: JsonObject, like?: JsonValue): CelValue {
  if (Array.isArray(value)) {
    const others = listAt(like)
    return getInOrder(others, value, schema).map((item, at) =>
      selfValue(item, objectAt(schema, 'items'), others[at]),
    )
  }
  if (!isJsonObject(value)) return scalarValue(value, schema)
  const members = Object.entries(value).flatMap(([name, member]) => {
    const converted = selfValue(member, memberSchema(schema, name) ?? {}, fieldAt(like, name))
    if (!schema.properties) return [[name, converted]]
    return member === null ? [] : getIdentifiers(name).map((identifier) => [identifier, converted])
  })
  return Object.fromEntries(members)
}

function getInOrder(others: JsonValue[], items: JsonValue[], schema: JsonObject): JsonValue[] {
  if (others.length !== items.length || (schema[LIST_TYPE] ?? 'atomic') === 'atomic') return items
  const byKey = new Map(items.map((item) => [itemKey(item, schema), item]))
  const ordered = others.map((other) => byKey.get(itemKey(other, schema)))
  return ordered.every((item) => item !== undefined) ? ordered : items
}

function scalarValue(value: JsonValue, schema: JsonObject): CelValue {
  if (schema.type === 'integer' && value instanceof JsonDouble) return value.value
  if (schema.type === 'number' && (typeof value === 'number' || typeof value === 'bigint'))
    return double(Number(value))
  const parsed = typeof value === 'string' ? getFormat(schema)?.parse(value) : undefined
  return parsed === undefined || parsed instanceof CelError ? value : parsed
}
