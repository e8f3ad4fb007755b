import { fieldAt, objectAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { EMBEDDED, memberSchema } from '../../../schema/custom.ts'
import type { ServedKind } from '../catalog.ts'
import type { FieldError } from '../status.ts'

/**
 * Decoding drops the nulls that a CRD does not allow. Server-side apply keeps them, and validation
 * then refuses them.
 */
export function findRefusedNulls(object: JsonObject, { custom }: ServedKind): FieldError[] {
  if (custom === undefined) return []
  const hasStatus = fieldAt(custom.version, 'subresources', 'status') !== undefined
  const unread = hasStatus ? ['metadata', 'status'] : ['metadata']

  function visit(value: JsonValue, schema: JsonObject, path: string): FieldError[] {
    if (Array.isArray(value))
      return value.flatMap((item, at) => visit(item, objectAt(schema, 'items'), `${path}[${at}]`))
    if (!isJsonObject(value)) return []
    const skipped = path === '' ? unread : schema[EMBEDDED] === true ? ['metadata'] : []
    return Object.entries(value).flatMap(([key, each]) => {
      const member = memberSchema(schema, key)
      if (member === undefined || skipped.includes(key)) return []
      const at = path === '' ? key : `${path}.${key}`
      return each === null ? checkNull(member, at) : visit(each, member, at)
    })
  }
  return visit(object, objectAt(custom.version, 'schema', 'openAPIV3Schema'), '')
}

function checkNull(schema: JsonObject, path: string): FieldError[] {
  const type = schema['x-kubernetes-int-or-string'] ? 'integer,string' : stringAt(schema, 'type')
  if (type === '' || schema.nullable === true || (schema.default ?? null) !== null) return []
  const detail = `${path} in body must be of type ${type}: "null"`
  return [{ path, type: 'Invalid value', value: '"null"', detail }]
}
