import { objectAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, setOwn } from '../../../json.ts'

/** The object after a JSON merge patch (RFC 7386): null removes a member, and lists are replaced. */
export function mergePatch(object: JsonObject, patch: JsonObject): JsonObject {
  const merged = { ...object }
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete merged[key]
    else setOwn(merged, key, isJsonObject(value) ? mergePatch(objectAt(object, key), value) : value)
  }
  return merged
}
