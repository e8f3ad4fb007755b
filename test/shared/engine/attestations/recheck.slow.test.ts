import { expect, test } from 'vitest'
import { createImageReview } from '#shared/engine/image-review.ts'
import { createInstanceState } from '#shared/engine/instance.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import { REJECTION_TTL_MS } from '#shared/limits/cache.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { admit, callFor, NO_KMS, type PushedImage, podWith, said } from '#test/fakes/world.ts'
import { ADMITTED, DENIED, scan, scanned, startPhases, validate } from './recheck-setup.ts'
import { image, useWorld, world } from './setup.ts'

useWorld()

async function startImageReview() {
  const all = '(images.containers + images.initContainers + images.ephemeralContainers)'
  const policies = await world.load(
    scanned().map((text) => text.replaceAll('images.containers', all)),
  )
  const now = () => world.clock.now
  const plainHttpHosts = [world.registry.host]
  const live = {
    registry: createRegistryClient({
      fetch,
      now,
      credentials: async () => undefined,
      plainHttpHosts,
    }),
    verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
  }
  const outcomes = { onMissing: 'verify', lifetimeMs: 0 } as const
  return createImageReview(createInstanceState({ policies, live: async () => live, now, outcomes }))
}

const inBothPhases = (onMissing: 'verify' | 'deny') => async (one: PushedImage) => {
  const engine = await startPhases(onMissing)
  return async () => said((await admit(engine, podWith([one.pinned]))).validated)
}

test.each<[string, (one: PushedImage) => Promise<() => Promise<string>>]>([
  ['with a seal', inBothPhases('verify')],
  ['where only the seal counts', inBothPhases('deny')],
  [
    'in validate alone',
    async (one) => {
      const engine = await world.engine(scanned())
      return () => validate(engine, one)
    },
  ],
  [
    'in an image review',
    async (one) => {
      const decide = await startImageReview()
      const review = { images: [one.pinned], annotations: {}, namespace: 'shop' }
      return async () => said(await decide(review, 'uid', callFor()))
    },
  ],
])('a new scan ends a denial after ten seconds %s', async (_, start) => {
  const one = await scan(await image(), false)
  const decide = await start(one)
  expect(await decide()).toContain(DENIED)
  await scan(one, true)
  expect(await decide()).toContain(DENIED)
  world.clock.now += REJECTION_TTL_MS
  expect(await decide()).toBe(ADMITTED)
})

test('a new scan ends the error that an incomplete one has caused', async () => {
  const [one, engine] = [await scan(await image(), undefined), await world.engine(scanned())]
  expect(await validate(engine, one)).toContain('no such key')
  await scan(one, true)
  world.clock.now += REJECTION_TTL_MS
  expect(await validate(engine, one)).toBe(ADMITTED)
})

test.each(['cache', 'seal'])(
  'a scan that grows too old in the %s hides no new one',
  async (place) => {
    const one = await scan(await image(), true)
    const engine = await startPhases('deny', scanned({ isDated: true }))
    const pod = podWith([one.pinned])
    const { final } = await admit(engine, pod)
    world.clock.now += 40_000
    await scan(one, true)
    expect(said((await admit(engine, place === 'seal' ? final : pod)).validated)).toBe(ADMITTED)
  },
)

test.each<[string, boolean, Record<string, unknown>, Partial<EngineCall>]>([
  ['a Pod that passes', true, {}, {}],
  ['a policy that only audits', false, { validationActions: ['Audit'] }, {}],
  ['a cluster in audit mode', false, {}, { pin: 'nothing' }],
])('the registry is not asked again for %s', async (_, isClean, spec, call) => {
  const [one, engine] = [await scan(await image(), isClean), await world.engine(scanned(spec))]
  await validate(engine, one, call)
  world.clock.now += 20 * REJECTION_TTL_MS
  world.registry.requests.length = 0
  await validate(engine, one, call)
  expect(world.registry.requests).toEqual([])
})
