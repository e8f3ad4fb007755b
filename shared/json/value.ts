/**
 * A JSON value as the engine holds it. Ordinary numbers are JavaScript numbers; an integer beyond
 * 2^53 is a bigint and a number written with a fraction or exponent whose value is integral (`1.0`,
 * `1e3`) is a JsonDouble, so that both survive and CEL can tell `int` from `double`. An integer
 * that does not fit 64 bits is a JsonDouble too, because the API server decodes it to a float.
 */
export type JsonValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | JsonDouble
  | JsonValue[]
  | { [key: string]: JsonValue }

export type JsonObject = { [key: string]: JsonValue }

/** A number whose text says it is not an integer although its value is, such as `1.0`. */
export class JsonDouble {
  readonly value: number
  constructor(value: number) {
    this.value = value
  }
}

/** True for an object that is not a list. For a `JsonValue`, use `isJsonObject`. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** True for a JSON object: not null, not an array, not a JsonDouble. */
export function isJsonObject(value: JsonValue | undefined): value is { [key: string]: JsonValue } {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof JsonDouble)
  )
}

/** Reads an own property, so that `__proto__` and inherited names are never found. */
export function getOwn(object: { [key: string]: JsonValue }, key: string): JsonValue | undefined {
  const value = object[key]
  return value !== undefined && Object.hasOwn(object, key) ? value : undefined
}

/** The character codes of `0` and `9`. */
export const ZERO = 0x30
export const NINE = 0x39

/** Sets an own property. A plain assignment to `__proto__` would set the prototype. */
export function setOwn(object: { [key: string]: JsonValue }, key: string, value: JsonValue): void {
  const first = key.charCodeAt(0)
  if (first >= ZERO && first <= NINE) makeSparse(object)
  if (key !== '__proto__') object[key] = value
  else {
    Object.defineProperty(object, key, {
      value,
      writable: true,
      enumerable: true,
      configurable: true,
    })
  }
}

/** V8 never keeps the numeric keys of an object in an array once it has had an index this large. */
const SPARSE_INDEX = 2 ** 30

/**
 * Makes V8 keep the object's numeric keys in a table. It would give `{"999":0}` an array of 12 KB,
 * so that a small response from a registry or a cluster could use up the heap.
 */
function makeSparse(object: { [key: string]: JsonValue }): void {
  if (Object.hasOwn(object, SPARSE_INDEX)) return
  object[SPARSE_INDEX] = null
  delete object[SPARSE_INDEX]
}

/** Deep equality of JSON values; member order is ignored, and `1` and `1.0` differ. */
export function isJsonEqual(a: JsonValue, b: JsonValue): boolean {
  if (a === b) return true
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((item, index) => isJsonEqual(item, b[index] ?? null))
  }
  if (isJsonObject(a) && isJsonObject(b)) {
    const keys = Object.keys(a)
    return (
      keys.length === Object.keys(b).length &&
      keys.every((key) => Object.hasOwn(b, key) && isJsonEqual(a[key] ?? null, b[key] ?? null))
    )
  }
  return a instanceof JsonDouble && b instanceof JsonDouble && a.value === b.value
}

/** A deep copy that shares nothing mutable with the original. */
export function copyJson(value: JsonValue): JsonValue {
  if (Array.isArray(value)) return value.map(copyJson)
  if (!isJsonObject(value)) return value
  const out: { [key: string]: JsonValue } = {}
  for (const [key, member] of Object.entries(value)) setOwn(out, key, copyJson(member))
  return out
}

/** Returns the object with each string replaced. During a call of `replace`, `path` has the keys and indices that lead to it. */
export function mapStrings(
  object: JsonObject,
  replace: (text: string, path: readonly (string | number)[]) => string,
): JsonObject {
  const path: (string | number)[] = []
  const visitAt = (key: string | number, value: JsonValue) => {
    path.push(key)
    const result = visit(value)
    path.pop()
    return result
  }
  // What has no replaced string is shared, since every pinned Pod comes through here.
  const visitObject = (fields: JsonObject) => {
    let result = fields
    for (const [key, value] of Object.entries(fields)) {
      const mapped = visitAt(key, value)
      if (mapped !== value) result = { ...result, [key]: mapped }
    }
    return result
  }
  const visit = (value: JsonValue): JsonValue => {
    if (typeof value === 'string') return replace(value, path)
    if (!Array.isArray(value)) return isJsonObject(value) ? visitObject(value) : value
    const items = value.map((item, index) => visitAt(index, item))
    return items.every((item, index) => item === value[index]) ? value : items
  }
  return visitObject(object)
}
