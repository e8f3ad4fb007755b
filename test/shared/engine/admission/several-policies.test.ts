import { describe, expect, test } from 'vitest'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import {
  admit,
  callFor,
  patched,
  podWith,
  policyText,
  requestFor,
  START,
} from '#test/fakes/world.ts'
import { annotationsOf, signed, unsigned, useSignedImages, world } from './setup.ts'

useSignedImages()

describe('several mutating webhooks on one object', () => {
  const own = () =>
    policyText(world.keys, { name: 'own' })
      .replace('kind: Image', 'kind: NamespacedImage')
      .replace('name: own', 'name: own\n  namespace: shop')
  const routes: Partial<EngineCall>[] = [{ scope: 'ivpol' }, { scope: 'nivpol' }]
  const lists: Partial<EngineCall>[] = [{ policies: ['signed'] }, { policies: ['second'] }]

  /** What comes out of the webhooks, one behind the other. */
  async function through(
    engine: Engine,
    object: JsonObject,
    calls: readonly Partial<EngineCall>[],
  ) {
    let at = object
    for (const call of calls) {
      at = patched(at, await engine.mutate(requestFor(at), callFor(call)))
    }
    return at
  }

  test.each([
    { name: 'both routes', calls: routes, texts: () => [policyText(world.keys), own()] },
    {
      name: 'both routes, without a policy for the second',
      calls: routes,
      texts: () => [policyText(world.keys)],
    },
    {
      name: 'two lists of policies',
      calls: lists,
      texts: () => [policyText(world.keys), policyText(world.keys, { name: 'second' })],
    },
  ])('$name: each keeps what the others sealed', async ({ calls, texts }) => {
    const options = { outcomes: { onMissing: 'deny', lifetimeMs: 120_000 } } as const
    const engine = await world.engine(texts(), options)
    const object = await through(engine, podWith([signed.tagged]), calls)
    world.registry.requests.length = 0
    for (const call of calls) {
      const validated = await engine.validate(requestFor(object), callFor(call))
      expect(validated.allowed).toBe(true)
    }
    expect(await through(engine, object, calls), 'reinvoked').toEqual(object)
    expect(world.registry.requests).toEqual([])
  })

  test('facts that are taken over expire with the seal that they came from', async () => {
    const engine = await world.engine([policyText(world.keys), own()])
    const [first, second] = routes as [Partial<EngineCall>, Partial<EngineCall>]
    const once = await through(engine, podWith([signed.tagged]), [first])
    world.clock.now += 30_000
    const twice = await through(engine, once, [second])
    world.clock.now = START + 121_000
    const validated = await engine.validate(requestFor(twice), callFor(first))
    expect(validated.record.seal).toMatch(/^refused: .*expired/)
  })

  test('an image that replaces a sealed one is denied by every policy', async () => {
    const text = [policyText(world.keys), policyText(world.keys, { name: 'second' })]
    const engine = await world.engine(text)
    const once = await through(engine, podWith([signed.tagged]), lists)
    const other = { ...once, spec: podWith([unsigned.tagged]).spec } as JsonObject
    const strict = await world.engine(text, {
      outcomes: { onMissing: 'deny', lifetimeMs: 120_000 },
    })
    const final = await through(strict, other, lists)
    for (const call of lists) {
      expect((await strict.validate(requestFor(final), callFor(call))).allowed).toBe(false)
    }
  })

  test('the seal of another object is removed', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const sealed = await through(engine, podWith([signed.tagged]), [{}])
    const metadata = { ...(sealed.metadata as JsonObject), name: 'another' }
    const moved = await through(engine, { ...sealed, metadata }, [{ scope: 'nivpol' }])
    expect(annotationsOf(moved)[SEAL_ANNOTATION]).toBeUndefined()
  })
})

describe('several policies', () => {
  const unmet = (name: string, spec = '') =>
    policyText(world.keys, {
      name,
      spec,
      validations: `    - {expression: 'false', message: ${name} says no}`,
    })

  test('are reported in the order of their names, whatever the order of their documents', async () => {
    const engine = await world.engine(['c', 'a', 'b'].map((name) => unmet(name)))
    const { validated } = await admit(engine, podWith([signed.tagged]))
    expect(validated.status?.message).toBe(
      'Policy a failed: a says no; Policy b failed: b says no; Policy c failed: c says no',
    )
    expect(validated.status?.details?.causes.map(({ message }) => message)).toEqual(
      ['a', 'b', 'c'].map((name) => `Policy ${name} failed: ${name} says no`),
    )
  })

  test('each apply their own validationActions', async () => {
    const engine = await world.engine([
      unmet('audits', '  validationActions: [Audit]'),
      unmet('warns', '  validationActions: [Warn]'),
      policyText(world.keys),
    ])
    const { validated } = await admit(engine, podWith([signed.tagged]))
    expect(validated).toMatchObject({
      allowed: true,
      warnings: ['Policy audits failed: audits says no', 'Policy warns failed: warns says no'],
      auditAnnotations: {
        'image-policy-findings':
          'Policy audits failed: audits says no; Policy warns failed: warns says no',
      },
    })
  })

  test('that the route does not name are not evaluated', async () => {
    const engine = await world.engine([unmet('strict'), policyText(world.keys)])
    const call = { policies: ['signed'] }
    const { validated } = await admit(engine, podWith([signed.tagged]), {
      mutate: call,
      validate: call,
    })
    expect(validated.allowed).toBe(true)
  })
})
