import { describe, expect, test } from 'vitest'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import { holdTimers, isTimeout } from '#test/fakes/timers.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { PINNING_SAYS } from '#test/sentences/admission.ts'
import {
  moveTag,
  nextNumber,
  policy,
  signed,
  useSignedImages,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('a digest that is written back', () => {
  async function reapply(image: PushedImage, engine?: Engine, call?: Partial<EngineCall>) {
    const old = workload('Deployment', image.pinned)
    const sent = workload('Deployment', image.tagged)
    world.registry.requests.length = 0
    const result = await write(engine ?? (await world.engine([policy()])), sent, old, call)
    expect(result).toMatchObject({ stored: old, said: 'admitted' })
    return result.warnings
  }

  test('takes one call and gives no warning while its tag has not moved', async () => {
    expect(await reapply(signed)).toEqual([])
    expect(world.registry.requests.map(({ method }) => method)).toEqual(['HEAD'])
  })

  test.each([
    { tag: 'moved', digest: 'there', says: /has moved.*set the image to .*@sha256:/ },
    {
      tag: 'moved',
      digest: 'gone',
      says: /no longer in the registry.*set the image to .*@sha256:/,
    },
    { tag: 'moved', digest: 'not answered', says: /has moved/ },
    {
      tag: 'gone',
      digest: 'gone',
      says: new RegExp(`${PINNING_SAYS.digestGone}.*set another image`),
    },
    { tag: 'gone', digest: 'there', says: /^$/ },
  ])(
    'gives the right warning, if any, when the tag is $tag and the digest is $digest',
    async ({ tag, digest, says }) => {
      const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
      const repository = world.registry.repositories.get(image.target.repository)!
      const current = tag === 'moved' ? await moveTag(image) : ''
      if (tag === 'gone') repository.tags.delete('1.0')
      if (digest === 'gone') repository.manifests.delete(image.digest)
      if (digest === 'not answered')
        world.registry.failures.add({ kind: 'down' }, { on: /sha256:/ })
      const warning = (await reapply(image)).join()
      expect(warning).toMatch(says)
      expect(warning).toContain(current)
    },
  )

  test.each([
    { kind: 'down' },
    { kind: 'stall' },
    { kind: 'status', status: 503 },
    { kind: 'status', status: 429 },
  ] as const)(
    'makes one call to a registry that fails with %j, and does not open the circuit breaker',
    async (error) => {
      const engine = await world.engine([policy()], { now: Date.now })
      const fix = world.registry.failures.add(error)
      // The check of the tag gives up after a second, but not before its call has arrived.
      holdTimers((ms) => (ms === 1000 ? world.registry.requests.length === 0 : isTimeout(ms)))
      expect(await reapply(signed, engine)).toEqual([])
      expect(world.registry.requests).toHaveLength(1)
      fix()
      expect((await write(engine, workload('Pod', signed.tagged))).said).toBe('admitted')
    },
  )

  test.each(['pods', 'nothing'] as const)('is written back with pin: %s too', async (pin) => {
    expect(await reapply(signed, undefined, { pin })).toEqual([])
  })
})
