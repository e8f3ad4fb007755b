import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'

export const choosing = (value: string, object: JsonObject) =>
  withMetadata(object, { annotations: { 'countersign.dev/pin': value } })
