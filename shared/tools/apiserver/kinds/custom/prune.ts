import { objectAt } from '../../../../json/fields.ts'
import { goJson } from '../../../../json/write.ts'
import { isJsonObject, type JsonObject, type JsonValue, setOwn } from '../../../../json.ts'
import { EMBEDDED, memberSchema, PRESERVE } from '../../../../schema/custom.ts'
import type { GoType } from '../../../../schema/go/types.ts'
import { DecodeError } from '../../../../schema/types.ts'
import type { ServedKind } from '../../catalog.ts'
import { decodeStruct } from '../go/decode.ts'

/** Every resource has these, whatever its schema says. */
const RESOURCE_FIELDS = ['apiVersion', 'kind', 'metadata']

/** A custom resource without what its schema does not know, and with its metadata decoded. */
export function pruneResource(
  value: JsonObject,
  schema: JsonObject,
  metadata: GoType,
): ReturnType<ServedKind['decode']> {
  const pruner = new Pruner(metadata)
  const object = objectAt(pruner.prune(value, schema, ''))
  const { inMetadata, pruned, inEmbedded } = pruner
  return { object, unknownFields: [...inMetadata, ...pruned.sort(), ...inEmbedded.sort()] }
}

class Pruner {
  readonly inMetadata: string[] = []
  readonly pruned: string[] = []
  readonly inEmbedded: string[] = []
  readonly #metadata: GoType

  constructor(metadata: GoType) {
    this.#metadata = metadata
  }

  /** A list that preserves unknown fields does so for its items. */
  prune(value: JsonValue, schema: JsonObject, path: string, isInOpenList = false): JsonValue {
    const isOpen = isInOpenList || schema[PRESERVE] === true
    if (isJsonObject(value)) return this.#object(value, schema, path, isOpen)
    if (!Array.isArray(value)) return value
    const items = objectAt(schema, 'items')
    return value.map((item, index) => this.prune(item, items, `${path}[${index}]`, isOpen))
  }

  #object(object: JsonObject, schema: JsonObject, path: string, isOpen: boolean): JsonObject {
    const isResource = path === '' || schema[EMBEDDED] === true
    const result: JsonObject = {}
    for (const key of Object.keys(object).sort()) {
      const value = object[key] ?? null
      const at = path === '' ? key : `${path}.${key}`
      const member = memberSchema(schema, key)
      if (isResource && RESOURCE_FIELDS.includes(key))
        result[key] = this.#resourceField(key, value, at)
      else if (member === undefined && isOpen) setOwn(result, key, value)
      else if (member === undefined) this.pruned.push(at)
      else if (value !== null || keepsNull(member))
        setOwn(result, key, this.prune(value, member, at))
    }
    return result
  }

  #resourceField(key: string, value: JsonValue, path: string): JsonValue {
    const isEmbedded = path !== key
    const invalid = (cause: string) => `${path}: Invalid value: ${goJson(value)}: ${cause}`
    if (key !== 'metadata') {
      if (typeof value !== 'string') throw new DecodeError(invalid('must be a string'), path)
      return value
    }
    try {
      const { object, unknownFields } = decodeStruct(this.#metadata, value)
      const unknown = isEmbedded ? this.inEmbedded : this.inMetadata
      unknown.push(...unknownFields.map((field) => `${path}.${field}`))
      return object
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown
      const message = isEmbedded ? invalid(thrown.message) : thrown.message
      throw new DecodeError(message, thrown.path === '' ? path : `${path}.${thrown.path}`)
    }
  }
}

/** A null that has a default stays until that replaces it. */
function keepsNull(schema: JsonObject): boolean {
  return schema.nullable === true || (schema.default ?? null) !== null
}
