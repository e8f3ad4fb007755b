import { fromUtf8 } from '../bytes.ts'
import { AdmissionError, type ErrorSubject } from '../errors.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../json.ts'
import { DOCUMENT_BYTES_PER_VALUE, MAX_DOCUMENT_VALUES } from '../limits/registry.ts'

/** Nesting of a manifest, levels: the specification needs six; readers of it may recurse. */
const MAX_MANIFEST_DEPTH = 64

/**
 * Values allowed in such a document however short it is: more than an ordinary manifest or config
 * has.
 */
const MIN_DOCUMENT_VALUES = 1000

/** Throws `REGISTRY_RESPONSE_INVALID` unless the bytes are a JSON object within the limits. */
export function parseJsonObject(
  bytes: Uint8Array,
  what: ErrorSubject | string,
  maxValues = getMaxValues(bytes),
): JsonObject {
  const value = parse(bytes, what, maxValues)
  if (isJsonObject(value)) return value
  throw AdmissionError.about(what, 'REGISTRY_RESPONSE_INVALID', 'not a JSON object')
}

/**
 * A member as Go's JSON decoder finds it, and so as the kubelet and cosign do: by its name in any
 * case, the last one that is not null.
 */
export function getMember(object: Readonly<Record<string, unknown>>, name: string): unknown {
  const isIt = ([key, value]: [string, unknown]) =>
    value !== null && key.toLowerCase() === name.toLowerCase()
  return Object.entries(object).findLast(isIt)?.[1]
}

/** The maximum number of JSON values allowed in a registry document of this size. */
export function getMaxValues(bytes: Uint8Array): number {
  const byLength = Math.floor(bytes.length / DOCUMENT_BYTES_PER_VALUE)
  return Math.min(Math.max(byLength, MIN_DOCUMENT_VALUES), MAX_DOCUMENT_VALUES)
}

function parse(bytes: Uint8Array, what: ErrorSubject | string, maxValues: number): JsonValue {
  try {
    const text = fromUtf8(bytes)
    if (isTooComplex(text, maxValues)) throw new RangeError('nested too deeply, or too many values')
    // JSON.parse gives a subset of JsonValue: no bigint, no JsonDouble.
    return JSON.parse(text) as JsonValue
  } catch (cause) {
    throw AdmissionError.about(what, 'REGISTRY_RESPONSE_INVALID', 'not readable as JSON', {
      cause,
    })
  }
}

/** Checked before parsing: objects and arrays take many times the memory of their source. */
function isTooComplex(text: string, maxValues: number): boolean {
  let depth = 0
  let values = 0
  let inString = false
  for (let at = 0; at < text.length; at++) {
    const char = text[at]
    if (inString) {
      if (char === '\\') at++
      else if (char === '"') inString = false
    } else if (char === '"') inString = true
    else if (char === ',') values++
    else if (char === '{' || char === '[') {
      values++
      if (++depth > MAX_MANIFEST_DEPTH) return true
    } else if (char === '}' || char === ']') depth--
    if (values > maxValues) return true
  }
  return false
}
