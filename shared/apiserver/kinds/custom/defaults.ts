import { isJsonObject, type JsonObject, type JsonValue, setOwn } from '../../../json.ts'
import { fieldAt, objectAt } from '../../fields.ts'
import { StatusError } from '../../status.ts'
import { memberSchema } from './schema.ts'

/**
 * Values that a CRD's defaults add to one object. Defaults inside defaulted lists multiply, and
 * etcd would not take an object with this many.
 */
const MAX_DEFAULTED_VALUES = 500_000

/** Sets a CRD's defaults where a field is absent, or null without being nullable. */
export function withSchemaDefaults(object: JsonObject, root: JsonObject): JsonValue {
  let added = 0

  function visit(
    given: JsonValue | undefined,
    schema: JsonObject,
    isInDefault: boolean,
  ): JsonValue {
    const isUnset = given === undefined || (given === null && schema.nullable !== true)
    const value = isUnset ? (schema.default ?? null) : given
    const isAdded = isInDefault || isUnset
    if (isAdded && ++added > MAX_DEFAULTED_VALUES) throw tooLarge()
    if (Array.isArray(value))
      return value.map((item) => visit(item, objectAt(schema, 'items'), isAdded))
    if (!isJsonObject(value)) return value
    const result: JsonObject = {}
    for (const key of new Set([...Object.keys(value), ...defaultedKeys(schema)])) {
      setOwn(result, key, visit(fieldAt(value, key), memberSchema(schema, key) ?? {}, isAdded))
    }
    return result
  }

  return visit(object, root, false)
}

function defaultedKeys(schema: JsonObject): string[] {
  const properties = objectAt(schema, 'properties')
  return Object.keys(properties).filter(
    (key) => (fieldAt(properties, key, 'default') ?? null) !== null,
  )
}

function tooLarge(): StatusError {
  return new StatusError({
    code: 413,
    reason: 'RequestEntityTooLarge',
    message: `Request entity too large: the defaults of its CustomResourceDefinition add more than ${MAX_DEFAULTED_VALUES} values`,
  })
}
