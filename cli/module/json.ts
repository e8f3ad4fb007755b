import { JsonDouble, type JsonValue, setOwn } from '#shared/json.ts'
import { MAX_JSON_DEPTH } from '#shared/limits/inputs.ts'
import { mapScalars } from '#shared/tools/apiserver/display/data.ts'
import { isPlainObject, refuse } from './arguments.ts'

/** A copy of a caller's value. Refuses what `JSON.stringify` would silently empty, such as a Map. */
export function toJsonValue(given: unknown, name: string): JsonValue {
  const copy = (value: unknown, path: string, depth: number): JsonValue => {
    if (depth > MAX_JSON_DEPTH) throw new TypeError(`${name}: circular, or nested too deeply`)
    if (isScalar(value)) return value
    if (hasToJson(value)) return copy(value.toJSON(), path, depth + 1)
    if (Array.isArray(value))
      return Array.from(value, (item, index) => copy(item, `${path}[${index}]`, depth + 1))
    if (!isPlainObject(value)) return refuse(path, 'a JSON value', value)
    const object = {}
    for (const [key, member] of Object.entries(value))
      if (member !== undefined) setOwn(object, key, copy(member, `${path}.${key}`, depth + 1))
    return object
  }
  return copy(given, name, 0)
}

function isScalar(value: unknown): value is null | string | boolean | number | bigint {
  return value === null || Number.isFinite(value) || /^(string|boolean|bigint)$/.test(typeof value)
}

function hasToJson(value: unknown): value is { toJSON(): unknown } {
  return typeof Object(value).toJSON === 'function'
}

/** A copy of our data as `JSON.parse` would give it, which callers are free to change. */
export function toPlainJson<Data>(data: Data): Data {
  const plain = mapScalars(data, (each) => {
    if (each instanceof JsonDouble) return each.value
    return typeof each === 'bigint' ? Number(each) : each
  })
  // Wherever a JSON value may be one of those two, it may be a number.
  return plain as Data
}
