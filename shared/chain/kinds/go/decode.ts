import {
  isJsonObject,
  type JsonObject,
  type JsonValue,
  setOwn,
  stringifyJson,
} from '../../../json.ts'
import { MAX_UNKNOWN_FIELDS } from '../../../limits/kinds.ts'
import { DecodeError, type ServedKind } from '../../catalog.ts'
import { leafOf } from './leaves.ts'
import type { GoField, GoType } from './types.ts'

/** Replaces a struct or map before its members are read. */
export type ValueRewrite = (value: JsonObject, type: GoType) => JsonObject

/** A list index or map key, or a field with its struct. */
type Step = { key: string | number; struct?: GoType }

/** What Go would encode after decoding the value into a struct. Throws `DecodeError`. */
export function decodeStruct(
  type: GoType,
  value: JsonValue,
  rewrite: ValueRewrite = (same) => same,
  decoded?: JsonObject,
): ReturnType<ServedKind['decode']> {
  const decoder = new Decoder(rewrite)
  const object = decoder.read(type, value, decoded)
  if (decoder.error) throw decoder.error
  if (!isJsonObject(object)) throw new TypeError(`${type.name} is not a struct`)
  return { object, unknownFields: decoder.unknownFields }
}

class Decoder {
  readonly unknownFields: string[] = []
  /** The first one. Go reads on after it, and a bad quantity or time further on takes its place. */
  error: DecodeError | undefined
  readonly #steps: Step[] = []
  readonly #rewrite: ValueRewrite

  constructor(rewrite: ValueRewrite) {
    this.#rewrite = rewrite
  }

  read(type: GoType, value: JsonValue, decoded?: JsonValue): JsonValue {
    if (type.form === 'leaf') return this.#leaf(type.base, type.name, value)
    if (value === null) return type.form === 'struct' ? this.read(type, {}) : null
    if (type.form === 'union')
      return this.#lenient(type[isJsonObject(value) ? 'object' : 'other'], value)
    if (type.form === 'list' && Array.isArray(value)) {
      const items = Array.isArray(decoded) ? decoded : undefined
      return value.map((item, key) => this.#at({ key }, type.items, item, items?.[key]))
    }
    if (type.form === 'list' || !isJsonObject(value)) {
      this.error ??= this.#located(this.#mismatch(jsonType(value), type.name))
      return null
    }
    const object = this.#rewrite(value, type)
    return type.form === 'struct'
      ? this.#struct(type, object, isJsonObject(decoded) ? decoded : undefined)
      : this.#map(type.items, object)
  }

  #at(step: Step, type: GoType, value: JsonValue, decoded?: JsonValue): JsonValue {
    if (value === decoded) return value
    this.#steps.push(step)
    const result = this.read(type, value, decoded)
    this.#steps.pop()
    return result
  }

  #struct(
    struct: GoType & { form: 'struct' },
    object: JsonObject,
    decoded: JsonObject | undefined,
  ): JsonObject {
    const fields = struct.fields()
    // Errors come in the order of the input, members in the order of the struct.
    const values = new Array<JsonValue | undefined>(fields.size)
    for (const key of Object.keys(object)) {
      const value = object[key] ?? null
      const field = fields.get(key)
      if (field === undefined) this.#unknown(key)
      else if (value !== null)
        values[field.index] = this.#at({ key, struct }, field.type, value, decoded?.[key])
    }
    const result: JsonObject = {}
    for (const field of struct.members()) {
      const given = values[field.index]
      if (given === undefined && field.mayBeAbsent) continue
      const value = given ?? (field.isPointer ? null : this.read(field.type, null))
      if (!(field.mayBeAbsent && isEmpty(field, value))) result[field.name] = value
    }
    return result
  }

  #map(items: GoType, object: JsonObject): JsonObject {
    const result: JsonObject = {}
    for (const key of Object.keys(object).sort()) {
      setOwn(result, key, this.#at({ key }, items, object[key] ?? null))
    }
    return result
  }

  /** Strict decoding does not reach into a type that has its own decoder. */
  #lenient(type: GoType, value: JsonValue): JsonValue {
    const { length } = this.unknownFields
    const result = this.read(type, value)
    this.unknownFields.length = length
    return result
  }

  #leaf(base: string, name: string, value: JsonValue): JsonValue {
    const leaf = leafOf(base)
    if (value === null) return leaf.zero
    try {
      const result = leaf.read(value)
      if (result !== undefined) return result
      if (this.error && !leaf.isStruct) return null
      const isUnfitNumber = leaf.zero === 0 && jsonType(value) === 'number'
      const found = isUnfitNumber ? `number ${stringifyJson(value)}` : jsonType(value)
      throw new DecodeError(this.#mismatch(found, leaf.readsAs ?? name))
    } catch (thrown) {
      if (!(thrown instanceof DecodeError)) throw thrown
      if (leaf.isStruct) throw this.#located(thrown.message)
      this.error ??= this.#located(thrown.message)
      return null
    }
  }

  #mismatch(found: string, wanted: string): string {
    const fields = this.#steps.filter((step) => step.struct)
    const struct = fields.at(-1)?.struct?.name.split('.')[1]
    const target = struct ? `struct field ${struct}.${pathOf(fields)}` : 'value'
    const goName = wanted.replace(/\w+\//g, '').replace('[]byte', '[]uint8')
    return `json: cannot unmarshal ${found} into Go ${target} of type ${goName}`
  }

  #located(message: string): DecodeError {
    return new DecodeError(message, pathOf(this.#steps))
  }

  #unknown(key: string): void {
    if (this.unknownFields.length === MAX_UNKNOWN_FIELDS) return
    this.unknownFields.push(pathOf([...this.#steps, { key }]))
  }
}

/** True for a zero value. A pointer to one is not empty. */
export function isEmpty({ isPointer }: GoField, value: JsonValue): boolean {
  if (isPointer || value === null) return value === null
  if (typeof value !== 'object') return !value
  return (Array.isArray(value) ? value : Object.keys(value)).length === 0
}

function pathOf(steps: readonly Step[]): string {
  return steps
    .map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${key}`))
    .join('')
    .slice(1)
}

function jsonType(value: JsonValue): string {
  if (typeof value === 'string') return 'string'
  if (typeof value === 'boolean') return 'bool'
  if (Array.isArray(value)) return 'array'
  return isJsonObject(value) ? 'object' : 'number'
}
