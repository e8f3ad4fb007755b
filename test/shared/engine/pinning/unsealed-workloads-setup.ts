import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { workload } from './setup.ts'

export const PODS = { pin: 'pods' } as const
export const deployment = (image: string) => workload('Deployment', image)
export const keysOf = (object: JsonObject) =>
  Object.keys(objectAt(object, 'metadata', 'annotations'))
