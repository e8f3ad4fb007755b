import { beforeAll, describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { passHours, useWorld } from '../verified-list/refresh-setup.ts'
import {
  fail,
  pod,
  push,
  revoke,
  spec,
  startWithMap,
  WITH_TAGS,
  workload,
} from './refresh-setup.ts'

useWorld()

beforeAll(async () => {
  for (const image of ['web:1@old', 'web:1@new', 'db:1@new']) await push(image)
})

const running = (name: string, sent: string[], stored: string[]) => [
  workload(`ReplicaSet/${name}`, '', spec(...sent)),
  pod(`ReplicaSet/${name}`, spec(...stored)),
]

const web = (name = 'a', build = 'old') => running(name, ['web:1'], [`web:1@${build}`])
const when = (expression: string) => `  matchConditions: [{name: a, expression: "${expression}"}]`

// biome-ignore format: one row per line
test.each<[string, () => JsonObject[], string[], string?]>([
  ['the digest on which all owners agree', () => [...web('a'), ...web('b')], ['~ web:1@old']],
  ['none for a tag with two digests', () => [...web('a'), ...web('b', 'new'), workload('CronJob/night', '', spec('db:1'))], ['~ db:1@new']],
  ['the first image of a Pod that gets its only such tag from an injector', () => running('a', ['other.test/app:1'], ['other.test/app:1', 'db:1@new']), ['~ db:1@new', '~other.test/app:1 db:1@new']],
  ['no first image of a Pod that has such a tag itself', () => running('a', ['web:1'], ['web:1@old', 'db:1@new']), ['~ db:1@new', '~ web:1@old']],
  ['one under a condition that holds for every new Pod', web, ['~ web:1@old'], when('oldObject == null || object.spec != oldObject.spec')],
  ['one under a condition on the namespace', web, ['~ web:1@old'], when("request.namespace != 'lab'")],
  ['none under a condition that keeps some Pods from mutate', web, [], when("!('skip' in object.metadata.?labels.orValue({}))")],
  ['none under a condition on the user', web, [], when("request.userInfo.username != 'ci'")],
])('the fallbacks of a refresh have %s', async (...[, list, fallbacks, more = '']) => {
  const cluster = await startWithMap(list(), { ...WITH_TAGS, spec: more })
  expect((await cluster.run()).replacements).toMatchObject({ status: 'refreshed' })
  expect(cluster.listMapped()).not.toEqual([])
  expect(cluster.listFallbacks()).toEqual(fallbacks)
})

describe('a stored fallback', () => {
  type Cluster = Awaited<ReturnType<typeof startWithMap>>
  const stop = (it: Cluster) => Object.assign(it, { isDown: true })

  // biome-ignore format: one row per line
  test.each<[string, (cluster: Cluster) => unknown, string[]]>([
    ['stays while the registry is down', () => fail(/\/v2\/web\//, 503), ['~ web:1@old']],
    ['stays while the functions are down', stop, ['~ web:1@old']],
    ['leaves with a revoked image', () => revoke('web'), []],
    ['leaves with it while the functions are down', (it) => [stop(it), revoke('web')], []],
    ['leaves once another owner runs another digest', (it) => web('b', 'new').map(it.add), []],
  ])('%s', async (_, change, fallbacks) => {
    const cluster = await startWithMap(web())
    await cluster.run()
    passHours(2)
    change(cluster)
    await cluster.run()
    expect(cluster.listFallbacks()).toEqual(fallbacks)
  })
})
