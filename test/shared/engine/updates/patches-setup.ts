import type { JsonObject } from '#shared/json.ts'
import { requestFor } from '#test/fakes/world.ts'
import { objectOf } from './setup.ts'

export const mirror = (image: string) =>
  objectOf(
    'Pod',
    { c: image },
    { metadata: { annotations: { 'kubernetes.io/config.mirror': 'x' } } },
  )
export const by = (group: string, object: JsonObject) => ({
  ...requestFor(object),
  userInfo: { username: 'one', groups: [group] },
})
