import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import {
  admit,
  callFor,
  patched,
  podWith,
  policyText,
  requestFor,
  START,
} from '#test/fakes/world.ts'
import { annotationsOf, bundled, signed, unsigned, useSignedImages, world } from './setup.ts'

useSignedImages()

function withImage(object: JsonObject, image: string): JsonObject {
  return { ...object, spec: { containers: [{ name: 'c0', image }] } }
}

describe('the outside calls of validate', () => {
  test('a covering seal needs no call to the registry', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const mutated = await engine.mutate(requestFor(podWith([signed.tagged])), callFor())
    const final = patched(podWith([signed.tagged]), mutated)
    world.registry.requests.length = 0
    const fresh = await world.engine([policyText(world.keys)], {
      live: () => Promise.reject(new Error('nothing may be found out live')),
    })
    const validated = await fresh.validate(requestFor(final), callFor())
    expect(validated.allowed).toBe(true)
    expect(validated.record).toMatchObject({ seal: 'open', calls: { registry: 0, kms: 0 } })
    expect(world.registry.requests).toEqual([])
  })
})

describe('the seal', () => {
  const rows: {
    name: string
    between?: (object: JsonObject) => JsonObject
    after?: () => void
    validate?: Parameters<typeof callFor>[0]
  }[] = [
    {
      name: 'does not cover an image that a later webhook put in its place',
      between: (object) => withImage(object, unsigned.pinned),
    },
    {
      name: 'does not cover another cluster',
      between: (object) => withImage(object, unsigned.pinned),
      validate: { cluster: 'staging' },
    },
    {
      name: 'does not cover anything after its lifetime',
      between: (object) => {
        world.clock.now += 121_000
        return withImage(object, unsigned.pinned)
      },
    },
    {
      name: 'is worth nothing when it was written by hand',
      between: (object) => ({
        ...withImage(object, unsigned.pinned),
        metadata: {
          ...(object.metadata as JsonObject),
          annotations: {
            [OUTCOMES_ANNOTATION]:
              '{"signed":{"name":"signed","ruleType":"ImageVerify","message":"success","status":"pass"}}',
            [SEAL_ANNOTATION]: 'v1.test.e30.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA',
          },
        },
      }),
    },
  ]
  test.each(rows)('$name', async ({ between, validate }) => {
    const engine = await world.engine([policyText(world.keys)])
    const object = podWith([signed.tagged])
    const { validated } = await admit(engine, object, {
      ...(between && { between }),
      ...(validate && { validate }),
    })
    expect(validated.allowed).toBe(false)
    expect(withoutSummaries(validated.status?.message)).toBe(
      'Policy signed failed: every image must be signed',
    )
  })

  test('does not cover another namespace', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const { final } = await admit(engine, podWith([signed.tagged]))
    const metadata = { ...(final.metadata as JsonObject), namespace: 'other' }
    const moved = { ...withImage(final, unsigned.pinned), metadata }
    const validated = await engine.validate(requestFor(moved), callFor())
    expect(validated.allowed).toBe(false)
    expect(withoutSummaries(validated.status?.message)).toBe(
      'Policy signed failed: every image must be signed',
    )
  })

  test.each([
    { name: 'a missing seal', strip: true, registryDown: false, allowed: true },
    {
      name: 'a missing seal while the registry is down',
      strip: true,
      registryDown: true,
      allowed: false,
    },
    { name: 'a seal while the registry is down', strip: false, registryDown: true, allowed: true },
  ])('$name: allowed $allowed', async ({ strip, registryDown, allowed }) => {
    const engine = await world.engine([policyText(world.keys)])
    const mutated = await engine.mutate(requestFor(podWith([signed.tagged])), callFor())
    const sealed = patched(podWith([signed.tagged]), mutated)
    const final = strip ? { ...sealed, metadata: { name: 'web', namespace: 'shop' } } : sealed
    if (registryDown) world.registry.failures.add({ kind: 'down' })
    const fresh = await world.engine([policyText(world.keys)])
    const validated = await fresh.validate(requestFor(final), callFor())
    expect(validated.allowed).toBe(allowed)
    if (!allowed) {
      expect(validated.status?.message).toMatch(
        /^Policy signed error: registry \S+ is unavailable, so Countersign could not verify image \S+: connection failed/,
      )
    }
  })

  test('a policy that changed in between is not covered', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const mutated = await engine.mutate(requestFor(podWith([signed.tagged])), callFor())
    const final = patched(podWith([signed.tagged]), mutated)
    const changed = await world.engine([policyText(world.keys, { attestors: ['audit'] })])
    const validated = await changed.validate(requestFor(final), callFor())
    expect(validated.allowed).toBe(false)
  })

  test('a seal that borrows facts from another never outlives it', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const object = podWith([signed.tagged])
    const once = patched(object, await engine.mutate(requestFor(object), callFor()))
    world.clock.now += 30_000
    const grown = {
      ...once,
      spec: {
        containers: [
          ...((once.spec as JsonObject).containers as JsonObject[]),
          { name: 'c1', image: bundled.tagged },
        ],
      },
    }
    const twiceMutated = patched(grown, await engine.mutate(requestFor(grown), callFor()))
    world.clock.now = START + 121_000
    const fresh = await world.engine([policyText(world.keys)])
    const validated = await fresh.validate(requestFor(twiceMutated), callFor())
    expect(validated.record.seal).toMatch(/^refused: .*expired/)
  })

  test('incoming outcomes and seal annotations are removed if no policy applies', async () => {
    const spec =
      "  matchConditions:\n    - {name: never, expression: object.metadata.name == 'nobody'}"
    const engine = await world.engine([policyText(world.keys, { spec })])
    const forged = podWith([signed.tagged], {
      name: 'web',
      namespace: 'shop',
      annotations: { [OUTCOMES_ANNOTATION]: '{}', [SEAL_ANNOTATION]: 'x', keep: 'me' },
    })
    const mutated = await engine.mutate(requestFor(forged), callFor())
    expect(annotationsOf(patched(forged, mutated))).toEqual({ keep: 'me' })
  })
})

describe('onMissing: deny', () => {
  const strict = { outcomes: { onMissing: 'deny', lifetimeMs: 120_000 } } as const

  test('admits what mutate sealed, without a call', async () => {
    const engine = await world.engine([policyText(world.keys)], strict)
    const { validated } = await admit(engine, podWith([signed.tagged]))
    expect(validated.allowed).toBe(true)
  })

  test.each([
    {
      name: 'no annotation at all',
      between: (object: JsonObject) => ({
        ...object,
        metadata: { name: 'web', namespace: 'shop' },
      }),
      message: 'annotations not present on object, image verification failed',
    },
    {
      name: 'only annotations of others',
      between: (object: JsonObject) => ({
        ...object,
        metadata: { name: 'web', namespace: 'shop', annotations: { team: 'a' } },
      }),
      message: 'kyverno.io/image-verification-outcomes annotation not present',
    },
    {
      name: 'the record without a seal',
      between: (object: JsonObject) => ({
        ...object,
        metadata: {
          name: 'web',
          namespace: 'shop',
          annotations: { [OUTCOMES_ANNOTATION]: '{}' },
        },
      }),
      message: 'Policy signed failed: policy not evaluated',
    },
    {
      name: 'an image that was swapped for another signed one',
      between: (object: JsonObject) => withImage(object, bundled.pinned),
      message: 'Policy signed failed: every image must be signed',
    },
  ])('$name is denied', async ({ between, message }) => {
    const engine = await world.engine([policyText(world.keys)], strict)
    const { validated } = await admit(engine, podWith([signed.tagged]), { between })
    expect(validated.allowed).toBe(false)
    expect(withoutSummaries(validated.status?.message)).toBe(message)
  })
})
