import { toBase64 } from '../../../../bytes.ts'
import {
  isJsonObject,
  type JsonObject,
  type JsonValue,
  setOwn,
  stringifyJson,
} from '../../../../json.ts'
import { getLeaf } from '../../../../schema/go/leaves.ts'
import type { GoField, GoType } from '../../../../schema/go/types.ts'
import { DecodeError } from '../../../../schema/types.ts'
import type { ServedKind } from '../../catalog.ts'

/** Unknown fields reported for one built-in object: the API server's decoder stops listing here. */
export const MAX_UNKNOWN_FIELDS = 100

/** Changes structs and maps before their members are read. */
export interface ValueRewrite {
  of(value: JsonObject, type: GoType): JsonObject
  /** False if no value of this type, and nothing in it, is ever changed. */
  reaches(type: GoType): boolean
}

/** A list index or map key, or a field with its struct. */
type Step = { key: string | number; struct?: GoType }

/**
 * What Go would encode after decoding the value into a struct. Throws `DecodeError`. Whatever is in
 * that form already is returned as it is, and what is shared with `decoded` is not even read.
 */
export function decodeStruct(
  type: GoType,
  value: JsonValue,
  rewrite?: ValueRewrite,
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
  /** The first error. Go continues after it, and a later invalid quantity or time replaces it. */
  error: DecodeError | undefined
  readonly #steps: Step[] = []
  readonly #rewrite: ValueRewrite | undefined

  constructor(rewrite: ValueRewrite | undefined) {
    this.#rewrite = rewrite
  }

  read(type: GoType, value: JsonValue, decoded?: JsonValue): JsonValue {
    if (type.form === 'leaf') return this.#leaf(type.base, type.name, value)
    if (value === null) return type.form === 'struct' ? this.read(type, {}) : null
    if (type.form === 'union')
      return this.#lenient(type[isJsonObject(value) ? 'object' : 'other'], value)
    if (type.form === 'list' && Array.isArray(value))
      return this.#list(type.items, value, Array.isArray(decoded) ? decoded : undefined)
    if (type.form === 'list' || !isJsonObject(value)) {
      this.error ??= this.#located(this.#mismatch(jsonType(value), type.name))
      return null
    }
    const object = this.#rewrite?.of(value, type) ?? value
    return type.form === 'struct'
      ? this.#struct(type, object, isJsonObject(decoded) ? decoded : undefined)
      : this.#map(type.items, object)
  }

  #at(step: Step, type: GoType, value: JsonValue, decoded?: JsonValue): JsonValue {
    if (value === decoded && !this.#rewrite?.reaches(type)) return value
    this.#steps.push(step)
    const result = this.read(type, value, decoded)
    this.#steps.pop()
    return result
  }

  #list(items: GoType, list: JsonValue[], decoded: JsonValue[] | undefined): JsonValue[] {
    let result = list
    for (let key = 0; key < list.length; key++) {
      const given = list[key] ?? null
      const value = this.#at({ key }, items, given, decoded?.[key])
      if (value === given) continue
      if (result === list) result = list.slice()
      result[key] = value
    }
    return result
  }

  #struct(
    struct: GoType & { form: 'struct' },
    object: JsonObject,
    decoded: JsonObject | undefined,
  ): JsonObject {
    const fields = struct.fields()
    // Errors come in the order of the input, members in the order of the struct.
    const members: Member[] = []
    let isNormal = true
    let required = 0
    for (const key in object) {
      const given = object[key] ?? null
      const field = fields.get(key)
      if (field === undefined) this.#unknown(key)
      if (field === undefined || given === null) {
        isNormal = false
        continue
      }
      const value =
        typeof given === field.plainType
          ? given
          : this.#at(
              { key, struct },
              field.type,
              given,
              decoded === object ? given : decoded?.[key],
            )
      if (!field.mayBeAbsent) required++
      const isKept = !(field.mayBeAbsent && isEmpty(field, value))
      if (!(isKept && insert(members, { field, value }) && value === given)) isNormal = false
    }
    if (required < struct.required().length) this.#addRequired(struct.required(), members)
    else if (isNormal) return object
    const result: JsonObject = {}
    for (const { field, value } of members) result[field.name] = value
    return result
  }

  #addRequired(required: readonly GoField[], members: Member[]): void {
    for (const field of required) {
      if (members.some((member) => member.field === field)) continue
      insert(members, { field, value: field.isPointer ? null : this.read(field.type, null) })
    }
  }

  #map(items: GoType, object: JsonObject): JsonObject {
    const keys = Object.keys(object)
    const isSorted = keys.every((key, index) => (keys[index - 1] ?? '') <= key)
    if (!isSorted) keys.sort()
    const values = keys.map((key) => this.#at({ key }, items, object[key] ?? null))
    if (isSorted && keys.every((key, index) => object[key] === values[index])) return object
    const result: JsonObject = {}
    for (const [index, key] of keys.entries()) setOwn(result, key, values[index] ?? null)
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
    const leaf = getLeaf(base)
    if (value === null) return leaf.zero
    if (base === '[]byte' && Array.isArray(value)) return this.#bytes(value)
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

  /** Go reads bytes from a list of numbers too, and writes them as base64. */
  #bytes(items: JsonValue[]): JsonValue {
    const isByte = (item: JsonValue) => typeof item === 'number' && item === (item & 0xff)
    const wrong = items.find((item) => item !== null && !isByte(item))
    if (wrong === undefined) return toBase64(Uint8Array.from(items, Number))
    const found = jsonType(wrong) === 'number' ? `number ${stringifyJson(wrong)}` : jsonType(wrong)
    this.error ??= this.#located(this.#mismatch(found, 'uint8'))
    return null
  }

  #mismatch(found: string, expected: string): string {
    const fields = this.#steps.filter((step) => step.struct)
    const struct = fields.at(-1)?.struct?.name.split('.')[1]
    const target = struct ? `struct field ${struct}.${getPath(fields)}` : 'value'
    const goName = expected.replace(/\w+\//g, '').replace('[]byte', '[]uint8')
    return `json: cannot unmarshal ${found} into Go ${target} of type ${goName}`
  }

  #located(message: string): DecodeError {
    return new DecodeError(message, getPath(this.#steps))
  }

  #unknown(key: string): void {
    if (this.unknownFields.length === MAX_UNKNOWN_FIELDS) return
    this.unknownFields.push(getPath([...this.#steps, { key }]))
  }
}

interface Member {
  field: GoField
  value: JsonValue
}

/** Adds a member where its struct has it. True if that is the end. */
function insert(members: Member[], member: Member): boolean {
  let at = members.length
  for (; at > 0; at--) {
    const before = members[at - 1]
    if (before === undefined || before.field.index < member.field.index) break
    members[at] = before
  }
  members[at] = member
  return at === members.length - 1
}

/** A missing list of these gets a default, while an empty one is invalid. */
const KEPT_IF_EMPTY = 'autoscaling/v2.HPAScalingPolicy'

/** True for a zero value. A pointer to one is not empty. */
export function isEmpty({ isPointer, type }: GoField, value: JsonValue): boolean {
  if (isPointer || value === null) return value === null
  if (typeof value !== 'object') return !value
  if (!Array.isArray(value)) return Object.keys(value).length === 0
  return value.length === 0 && !('items' in type && type.items.name === KEPT_IF_EMPTY)
}

function getPath(steps: readonly Step[]): string {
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
