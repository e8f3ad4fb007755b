import { fieldAt, objectAt, stringAt, stringsAt } from '../json/fields.ts'
import { isJsonObject, type JsonObject } from '../json.ts'
import { getScalar, getTopology, schemaOfType } from './go/schema.ts'
import type { GoType } from './go/types.ts'
import type { TypeSchema } from './types.ts'

export const PRESERVE = 'x-kubernetes-preserve-unknown-fields'
export const EMBEDDED = 'x-kubernetes-embedded-resource'

const SCALAR: TypeSchema = { type: 'scalar' }
const ANY: TypeSchema = { type: 'any' }

/** The OpenAPI schema of an object's member; undefined if the member is unknown. */
export function memberSchema(schema: JsonObject, key: string): JsonObject | undefined {
  const member = fieldAt(schema, 'properties', key) ?? schema.additionalProperties ?? null
  if (isJsonObject(member)) return member
  return member === null ? undefined : { nullable: true }
}

/** What merging needs to know of a CRD's OpenAPI schema. */
export function toMergeSchema(
  schema: JsonObject,
  metadata: GoType,
  isResource = schema[EMBEDDED] === true,
): TypeSchema {
  const keys = stringsAt(schema, 'x-kubernetes-list-map-keys')
  return {
    ...getShape(schema, metadata, isResource),
    ...getScalar(stringAt(schema, 'type')),
    ...getTopology(schema['x-kubernetes-list-type'] ?? schema['x-kubernetes-map-type']),
    ...(keys.length > 0 && { keys }),
    ...(schema.default !== undefined && { default: schema.default }),
  }
}

function getShape(schema: JsonObject, metadata: GoType, isResource: boolean): TypeSchema {
  const at = (...path: string[]) => toMergeSchema(objectAt(schema, ...path), metadata)
  if (schema.type === 'array') return { type: 'list', items: at('items') }
  const names = Object.keys(objectAt(schema, 'properties'))
  const fields = new Map(names.map((name) => [name, at('properties', name)]))
  if (isResource)
    fields.set('apiVersion', SCALAR).set('kind', SCALAR).set('metadata', schemaOfType(metadata))
  const isOpen = schema[PRESERVE] === true || schema.additionalProperties === true
  if (fields.size > 0) return { type: 'struct', fields, ...(isOpen && { items: ANY }) }
  if (schema.type === 'object') return { type: 'map', items: at('additionalProperties') }
  return schema.type || schema['x-kubernetes-int-or-string'] ? SCALAR : ANY
}
