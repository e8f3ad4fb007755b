import { describe, expect, test } from 'vitest'
import { FACT_TTL_MS } from '#shared/limits/cache.ts'
import { callFor, podWith, policyText, requestFor, START } from '#test/fakes/world.ts'
import { UNPINNED, useWorld, world } from './setup.ts'

useWorld()

describe('the cache of verifications', () => {
  test('expires on time, however often and under whichever name the image is used', async () => {
    const { pinned, tagged, digest } = await world.push('memory/app', ['release'])
    const untagged = `${tagged.replace(/:1\.0$/, '')}@${digest}`
    const engine = await world.engine([policyText(world.keys)])
    const admits = async (image: string) =>
      (await engine.validate(requestFor(podWith([image])), callFor())).allowed
    expect(await admits(pinned)).toBe(true)
    world.registry.failures.add({ kind: 'status', status: 404 }, { on: /\.sig|referrers/ })
    world.clock.now = START + FACT_TTL_MS - 1
    expect(await admits(pinned)).toBe(true)
    expect(await admits(untagged)).toBe(true)
    world.clock.now = START + FACT_TTL_MS
    expect(await admits(pinned)).toBe(false)
    expect(await admits(untagged)).toBe(false)
  })

  test('is not shared between clusters, attestors or repositories', async () => {
    const { pinned } = await world.push('memory/mine', ['release'])
    const copied = await world.push('memory/copied', [])
    const engine = await world.engine([
      policyText(world.keys),
      policyText(world.keys, { name: 'audited', attestors: ['audit'] }),
    ])
    const calls = async (image: string, cluster: string, policy: string) => {
      world.registry.requests.length = 0
      const call = callFor({ cluster, policies: [policy] })
      const { allowed } = await engine.validate(requestFor(podWith([image])), call)
      return { allowed, asked: world.registry.requests.length > 0 }
    }
    expect(await calls(pinned, 'prod', 'signed')).toEqual({ allowed: true, asked: true })
    expect(await calls(pinned, 'prod', 'signed')).toEqual({ allowed: true, asked: false })
    expect(await calls(pinned, 'staging', 'signed')).toEqual({ allowed: true, asked: true })
    expect(await calls(pinned, 'prod', 'audited')).toEqual({ allowed: false, asked: true })
    expect(await calls(copied.pinned, 'prod', 'signed')).toEqual({ allowed: false, asked: true })
  })

  test('does not hold tags, so a tag that has moved to an unsigned image is denied', async () => {
    const { tagged } = await world.push('memory/moving', ['release'])
    const other = await world.push('memory/moved', [])
    const engine = await world.engine([policyText(world.keys, { spec: UNPINNED })])
    const admits = async () =>
      (await engine.validate(requestFor(podWith([tagged])), callFor())).allowed
    expect(await admits()).toBe(true)
    world.registry.failures.add(
      { kind: 'moving-tag', digests: [other.digest] },
      { on: /memory\/moving\/manifests\/1\.0/ },
    )
    expect(await admits()).toBe(false)
  })
})
