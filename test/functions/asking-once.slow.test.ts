import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { configWith, IN_ROLLOUT, serve } from './serving.ts'

useHeldTimers()

let world: World
beforeAll(async () => {
  world = await createWorld()
})
beforeEach(() => world.reset())
afterAll(() => world.close())

describe('a tag that has moved', () => {
  test.each([
    [{}, 9999, 'previous'],
    [{}, 10_000, 'new'],
    [{ tagCacheSeconds: 0 }, 0, 'new'],
    [{ tagCacheSeconds: 60 }, 59_999, 'previous'],
  ])(
    'under %j is pinned in one rollout after %i ms to its %s digest',
    async (registries, ms, which) => {
      const { image, send, move } = await serve(world, { registries })
      await send('mutate', image.tagged, IN_ROLLOUT)
      const moved = await move()
      world.clock.now += ms
      const { patch } = await send('mutate', image.tagged, IN_ROLLOUT)
      expect(patch).toContain(`${image.tagged}@${which === 'new' ? moved : image.digest}`)
    },
  )

  test('is pinned to its new digest in a Pod that follows the push', async () => {
    const { image, send, move } = await serve(world)
    await Promise.all([send('mutate'), send('mutate', image.tagged, IN_ROLLOUT)])
    const moved = await move()
    expect((await send('mutate')).patch).toContain(`${image.tagged}@${moved}`)
  })

  test('is denied at once where it is judged without being pinned', async () => {
    const spec = '  validationConfigurations: { mutateDigest: false, verifyDigest: false }'
    const { send, move } = await serve(world, { spec })
    await send('mutate')
    expect((await send('validate')).allowed).toBe(true)
    await move()
    expect((await send('validate')).allowed).toBe(false)
  })

  test.each([-1, 61, 0.5])('cannot be remembered for %d seconds', (tagCacheSeconds) => {
    expect(() => configWith(world, { tagCacheSeconds })).toThrow('registries.tagCacheSeconds')
  })
})

describe('50 Pods of one rollout at once', () => {
  const platform = { sharesQuestions: true }

  test.each([
    ['by its tag', 'tagged'],
    ['by its digest', 'pinned'],
  ] as const)('%s make the registry requests of one', async (_, name) => {
    const { image, send } = await serve(world, { platform })
    const answers = await Promise.all(
      Array.from({ length: 50 }, () => send('mutate', image[name], IN_ROLLOUT)),
    )
    expect(world.registry.requests.length).toBeLessThanOrEqual(6)
    expect(answers.filter(({ patch }) => /status\W+pass/.test(patch))).toHaveLength(50)
  })

  test('are all denied if it is not signed', async () => {
    const { image, send, move } = await serve(world, { platform })
    const unsigned = `${image.tagged}@${await move()}`
    world.reset()
    const answers = await Promise.all(Array.from({ length: 50 }, () => send('validate', unsigned)))
    expect(answers.filter(({ allowed }) => allowed)).toEqual([])
    expect(world.registry.requests.length).toBeLessThanOrEqual(6)
  })
})
