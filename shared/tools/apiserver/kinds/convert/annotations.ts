import { AdmissionError } from '../../../../errors.ts'
import { objectAt, stringAt, withFields, withMetadata } from '../../../../json/fields.ts'
import { type JsonObject, type JsonValue, parseJson } from '../../../../json.ts'
import { DecodeError } from '../../../../schema/types.ts'

/** Sets annotations; `undefined` removes one. */
export function withAnnotations(
  object: JsonObject,
  changes: Readonly<Record<string, string | undefined>>,
): JsonObject {
  const old = objectAt(object, 'metadata', 'annotations')
  if (Object.keys(changes).every((key) => old[key] === changes[key])) return object
  return withMetadata(object, { annotations: withFields(old, changes) })
}

/** The JSON in an annotation, decoded. Undefined if it is malformed, which the API server ignores. */
export function readAnnotation<T>(
  object: JsonObject,
  key: string,
  decode: (value: JsonValue) => T,
): T | undefined {
  const text = stringAt(object, 'metadata', 'annotations', key)
  try {
    return text === '' ? undefined : decode(parseJson(text))
  } catch (thrown) {
    if (thrown instanceof DecodeError || thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}
