import { isJsonObject, JsonDouble, type JsonValue, parseJson } from '../json.ts'
import { CelError } from './values.ts'

/**
 * The value as another program reads it after Go has written it as JSON: a whole double has no
 * fraction, so it fits an integer field. Every number that a policy has parsed is a double. NaN and
 * the infinities are errors.
 */
export function withIntegers(value: JsonValue): JsonValue | CelError {
  if (value instanceof JsonDouble) return withIntegers(value.value)
  if (typeof value === 'number') return convertNumber(value)
  if (Array.isArray(value)) return convertAll(value)
  if (!isJsonObject(value)) return value
  const members = convertAll(Object.values(value))
  if (members instanceof CelError) return members
  return Object.fromEntries(Object.keys(value).map((key, at) => [key, members[at] ?? null]))
}

function convertNumber(value: number): JsonValue | CelError {
  if (!Number.isFinite(value)) return new CelError(`json: unsupported value: ${value}`)
  // Past 2^53 Go writes the shortest digits and then zeros, as JavaScript does.
  return Number.isSafeInteger(value) ? value : parseJson(String(value))
}

function convertAll(values: readonly JsonValue[]): JsonValue[] | CelError {
  const converted: JsonValue[] = []
  for (const value of values) {
    const each = withIntegers(value)
    if (each instanceof CelError) return each
    converted.push(each)
  }
  return converted
}
