import { isJsonObject, JsonDouble, type JsonObject, type JsonValue, parseJson } from '../../json.ts'

/** An object as Go's encoder writes it, where the double `1.0` becomes `1`. Shares what stays the same. */
export function toEncoded(object: JsonObject): JsonObject {
  if (!hasDouble(object)) return object
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, encoded(value)]))
}

function encoded(value: JsonValue): JsonValue {
  if (value instanceof JsonDouble) return parseJson(String(value.value))
  if (Array.isArray(value)) return value.map(encoded)
  return isJsonObject(value) ? toEncoded(value) : value
}

function hasDouble(value: JsonValue): boolean {
  if (typeof value !== 'object' || value === null) return false
  return value instanceof JsonDouble || Object.values(value).some(hasDouble)
}
