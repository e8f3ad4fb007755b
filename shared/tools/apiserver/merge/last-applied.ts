import { AdmissionError } from '../../../errors.ts'
import { objectAt, stringAt, withFields, withMetadata } from '../../../json/fields.ts'
import { goJson, isJsonObject, type JsonObject, parseJson } from '../../../json.ts'

export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'

export function hasLastApplied(object: JsonObject): boolean {
  return stringAt(object, 'metadata', 'annotations', LAST_APPLIED) !== ''
}

/** The manifest that kubectl noted on an object; undefined if the note is missing or unreadable. */
export function lastApplied(object: JsonObject): JsonObject | undefined {
  try {
    const manifest = parseJson(stringAt(object, 'metadata', 'annotations', LAST_APPLIED))
    return isJsonObject(manifest) ? manifest : undefined
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  }
}

/** The object with this manifest as its note, or without a note. */
export function withLastApplied(object: JsonObject, manifest: JsonObject | undefined): JsonObject {
  const note = { [LAST_APPLIED]: manifest && `${goJson(manifest)}\n` }
  return withMetadata(object, {
    annotations: withFields(objectAt(object, 'metadata', 'annotations'), note),
  })
}
