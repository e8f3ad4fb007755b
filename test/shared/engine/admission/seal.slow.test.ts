import { describe, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import type { KeyRing } from '#shared/seal/types.ts'
import { admit, callFor, patched, podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { annotationsOf, signed, unsigned, useSignedImages, world } from './setup.ts'

useSignedImages()

describe('the outside calls of validate', () => {
  test('an object that no policy matches causes no call in either phase', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'x' } }
    const mutated = await engine.mutate(requestFor(configMap), callFor())
    const validated = await engine.validate(requestFor(configMap), callFor())
    expect([mutated.allowed, mutated.patch, validated.allowed]).toEqual([true, [], true])
    expect(world.registry.requests).toEqual([])
  })

  test('an image that no reference matches is not looked up, pinned or required', async () => {
    const spec = '  matchImageReferences:\n    - glob: "ghcr.io/*"'
    const engine = await world.engine([policyText(world.keys, { spec })])
    const { mutated, validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(mutated.patch.some(({ path }) => path.startsWith('/spec'))).toBe(false)
    expect(validated.allowed).toBe(true)
    expect(world.registry.requests).toEqual([])
  })

  test('a tag is resolved once for all containers and policies of a request', async () => {
    const engine = await world.engine([
      policyText(world.keys),
      policyText(world.keys, { name: 'again' }),
    ])
    await engine.mutate(requestFor(podWith([signed.tagged, signed.tagged])), callFor())
    const tags = world.registry.requests.filter(({ url }) => url.endsWith('/manifests/1.0'))
    expect(tags).toHaveLength(1)
  })
})

describe('the seal', () => {
  test('reinvoked on its own output, mutate changes nothing and makes no call', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const object = podWith([signed.tagged])
    const once = patched(object, await engine.mutate(requestFor(object), callFor()))
    world.registry.requests.length = 0
    world.clock.now += 2000
    const again = await engine.mutate(requestFor(once), callFor())
    expect(again.patch).toEqual([])
    expect(world.registry.requests).toEqual([])
  })

  test('a seal that is about to expire is replaced after a new verification', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const object = podWith([signed.tagged])
    const once = patched(object, await engine.mutate(requestFor(object), callFor()))
    world.clock.now += 90_000
    const again = await engine.mutate(requestFor(once), callFor())
    expect(again.patch.map(({ path }) => path)).toEqual([
      '/metadata/annotations/countersign.dev~1seal',
      '/metadata/annotations/countersign.dev~1unsealed-digests',
    ])
    world.clock.now += 60_000
    const fresh = await world.engine([policyText(world.keys)])
    const validated = await fresh.validate(requestFor(patched(once, again)), callFor())
    expect(validated.record).toMatchObject({ seal: 'open', calls: { registry: 0 } })
  })

  test('without a key service nothing is sealed and validate verifies for itself', async () => {
    const down: KeyRing = {
      current: () => Promise.reject(new AdmissionError('SEAL_KEY_UNAVAILABLE', 'no key')),
      find: () => Promise.reject(new AdmissionError('SEAL_KEY_UNAVAILABLE', 'no key')),
    }
    const engine = await world.engine([policyText(world.keys)], { keyRing: down })
    const { mutated, final, validated } = await admit(engine, podWith([signed.tagged]))
    expect(mutated.record.sealed).toBe('no key')
    expect(annotationsOf(final)[SEAL_ANNOTATION]).toBeUndefined()
    expect(validated.allowed).toBe(true)
  })
})
