import { fieldAt } from '../../apiserver/fields.ts'
import type { JsonObject, JsonValue } from '../../json.ts'
import type { FieldSteps } from '../report.ts'

/** True if the object, as it was written, does not have this field. */
export function isAbsent(object: JsonObject, path: FieldSteps): boolean {
  let value: JsonValue | undefined = object
  for (const step of path) {
    value = Array.isArray(value) ? value[Number(step)] : fieldAt(value, String(step))
  }
  return value === undefined
}
