import { AdmissionError } from '../../../errors.ts'
import { isJsonObject, type JsonValue, parseJson } from '../../../json.ts'

/** Parses JSON as Go does, where the last of two equal keys wins. */
export function parseLeniently(text: string): { value: JsonValue } | { error: string } {
  try {
    return { value: parseJson(text, { allowsDuplicates: true }) }
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return { error: thrown.message }
    throw thrown
  }
}

/** The name that Go's decoder has for the type of a JSON value. */
export function getJsonType(value: JsonValue): string {
  if (value === null) return 'null'
  if (Array.isArray(value)) return 'array'
  if (isJsonObject(value)) return 'object'
  if (typeof value === 'boolean') return 'bool'
  return typeof value === 'string' ? 'string' : 'number'
}

export function cannotUnmarshal(value: JsonValue, goType: string, field?: string): string {
  const target = field === undefined ? 'value' : `struct field ${field}`
  return `json: cannot unmarshal ${getJsonType(value)} into Go ${target} of type ${goType}`
}

/** The API server reads an answer that starts with one as YAML, which allows it. */
export function withoutByteOrderMark(body: string): string {
  return body.replace(/^\ufeff/, '')
}
