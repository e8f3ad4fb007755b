import { isJsonObject, type JsonValue, stringifyJson } from '../../json.ts'

/** A value as Go's `%v` prints it. */
export function printed(value: JsonValue | undefined): string {
  if (value === null || value === undefined) return '<nil>'
  if (Array.isArray(value)) return `[${value.map(printed).join(' ')}]`
  if (!isJsonObject(value)) return typeof value === 'string' ? value : stringifyJson(value)
  const keys = Object.keys(value).sort()
  return `map[${keys.map((key) => `${key}:${printed(value[key])}`).join(' ')}]`
}

/** The type of a value as Go's `%T` prints it, taking every number for an integer. */
export function getGoType(value: JsonValue): string {
  if (value === null) return '<nil>'
  if (Array.isArray(value)) return '[]interface {}'
  if (isJsonObject(value)) return 'map[string]interface {}'
  if (typeof value === 'string') return 'string'
  return typeof value === 'boolean' ? 'bool' : 'int64'
}
