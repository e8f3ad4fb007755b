import { describe, expect, test } from 'vitest'
import { attest } from '#cli/emulators/publish/sign.ts'
import { REJECTION_TTL_MS } from '#shared/limits/cache.ts'
import { callFor, podWith, requestFor } from '#test/fakes/world.ts'
import { attested, image, PROVENANCE, policy, useWorld, world } from './setup.ts'

useWorld()

describe('the cache of an instance', () => {
  test('keeps a verified attestation with its payload', async () => {
    const one = await attested()
    const engine = await world.engine([policy()])
    const pinned = podWith([one.pinned])
    expect((await engine.validate(requestFor(pinned), callFor())).allowed).toBe(true)
    world.registry.requests.length = 0
    expect((await engine.validate(requestFor(pinned), callFor())).allowed).toBe(true)
    expect(world.registry.requests).toEqual([])
  })

  test('keeps a rejection only for a short time', async () => {
    const one = await image()
    const engine = await world.engine([policy()])
    const pinned = podWith([one.pinned])
    const admits = async () => (await engine.validate(requestFor(pinned), callFor())).allowed
    expect(await admits()).toBe(false)
    await attest(one.target, one, world.signers.release, PROVENANCE)
    expect(await admits()).toBe(false)
    world.clock.now += REJECTION_TTL_MS
    expect(await admits()).toBe(true)
  })

  test('does not keep an inconclusive result', async () => {
    const one = await attested()
    const engine = await world.engine([policy()])
    const pinned = podWith([one.pinned])
    const heal = world.registry.failures.add({ kind: 'status', status: 500 }, { on: /\.att$/ })
    expect((await engine.validate(requestFor(pinned), callFor())).allowed).toBe(false)
    heal()
    expect((await engine.validate(requestFor(pinned), callFor())).allowed).toBe(true)
  })
})
