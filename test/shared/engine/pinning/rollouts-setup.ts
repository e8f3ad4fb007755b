import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'

export function withTemplateMetadata(object: JsonObject, metadata: JsonObject): JsonObject {
  return { ...object, spec: { template: { ...objectAt(object, 'spec', 'template'), metadata } } }
}

export const restart = (object: JsonObject) =>
  withTemplateMetadata(object, { annotations: { at: 'now' } })
