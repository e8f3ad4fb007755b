import type { JsonObject } from '#shared/json.ts'
import { metadata, policy, world } from './setup.ts'

export const widget = (spec: JsonObject) => ({
  apiVersion: 'example.test/v1',
  kind: 'Widget',
  metadata,
  spec,
})
export const engineFor = (extractor: string) =>
  world.engine([policy({ group: 'example.test', resource: 'widgets', extractor })])
