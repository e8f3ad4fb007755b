import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { toReview } from '#shared/admission/response.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '#shared/json.ts'
import { MAX_HOST_CALLS } from '#shared/limits/cel.ts'
import { callFor, patched, podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { scale } from '#test/runner/random.ts'
import { type Answer, KEYS, knowing, PINNED, useWorld, world } from './setup.ts'

useWorld()

describe('very large requests', () => {
  const many = (count: number) =>
    Array.from(
      { length: count },
      (_, n) => `registry.example/${'x'.repeat(200)}${n}@sha256:${'a'.repeat(64)}`,
    )

  test('a request with more image checks than the limit is denied, and the excess checks are not made', async () => {
    let made = 0
    const counting = knowing(() => {
      made++
      return 'yes'
    })
    const texts = ['Fail', 'Ignore'].map((failurePolicy) => {
      const spec = `  failurePolicy: ${failurePolicy}`
      return policyText(world.keys, { name: failurePolicy.toLowerCase(), attestors: KEYS, spec })
    })
    const engine = await world.engine(texts, counting)
    const { status } = await engine.validate(requestFor(podWith(many(1000))), callFor())
    expect(status?.message).toBe(
      `Policy ignore error: failed to evaluate policy: more than ${MAX_HOST_CALLS} image checks in one request`,
    )
    // Both policies ask the same attestors about the same images, and that is found out once.
    expect(made).toBe(3 * 1000)
  })

  test.each<Answer>(['no', 'unknown'])(
    'the response and the log line stay bounded for a thousand images whose checks all answer "%s"',
    async (answer) => {
      const attestors = KEYS
      const engine = await world.engine(
        [policyText(world.keys, { attestors })],
        knowing(() => answer),
      )
      for (const phase of ['mutate', 'validate'] as const) {
        const decision = await engine[phase](requestFor(podWith(many(1000))), callFor())
        expect(decision.allowed).toBe(phase === 'mutate')
        const record = JSON.stringify(decision.record)
        expect(record.length).toBeLessThan(256 * 1024)
        expect(decision.record.imagesOmitted).toBe(answer === 'no' ? 950 : undefined)
        expect(JSON.stringify(toReview('uid', decision, phase)).length).toBeLessThan(512 * 1024)
      }
    },
  )
})

describe('an object of any shape', () => {
  const GOOD = PINNED('signed')
  const BAD = PINNED('unsigned')
  const bySigned = knowing((image) => (image === 'signed' ? 'yes' : 'no'))
  const listNames = ['containers', 'initContainers', 'ephemeralContainers'] as const

  /** True when nothing but the signed image would run. */
  function isHarmless(object: JsonObject): boolean {
    const spec = object.spec as { [key: string]: JsonValue }
    return listNames.every((name) => {
      const list = spec[name] ?? (name === 'containers' ? undefined : [])
      return (
        Array.isArray(list) &&
        list.every((item) => isJsonObject(item ?? undefined) && (item as JsonObject).image === GOOD)
      )
    })
  }

  test(
    'is admitted only if every container runs the signed image, and every patch applies',
    FULL_ONLY,
    async () => {
      const engine = await world.engine([policyText(world.keys)], bySigned)
      const junk = fc.jsonValue({ maxDepth: 2 }).map((value) => value as JsonValue)
      const image = fc.oneof(
        { weight: 6, arbitrary: fc.constant<JsonValue>(GOOD) },
        fc.constantFrom<JsonValue>(BAD, '', ' ', GOOD.toUpperCase(), ` ${GOOD}`, [GOOD], {
          image: GOOD,
        }),
        junk,
      )
      const container = fc.oneof(
        {
          weight: 8,
          arbitrary: fc.record({
            name: fc.constantFrom('a', 'b'),
            image,
          }) as fc.Arbitrary<JsonValue>,
        },
        junk,
      )
      const list = fc.oneof(
        { weight: 8, arbitrary: fc.array(container, { maxLength: 3 }) as fc.Arbitrary<JsonValue> },
        junk,
      )
      const spec = fc.record(
        {
          containers: list,
          initContainers: list,
          ephemeralContainers: list,
          Containers: list,
          __proto__: list,
        },
        { requiredKeys: [] },
      )
      const metadata = fc.record(
        {
          name: fc.constant('web'),
          namespace: fc.constant('shop'),
          labels: junk,
          annotations: junk,
        },
        { requiredKeys: [] },
      )
      const pod = fc.record({
        metadata: fc.oneof(metadata, junk),
        spec: fc.oneof({ weight: 9, arbitrary: spec }, junk),
      })
      await fc.assert(
        fc.property(pod, async (fields) => {
          const object = { apiVersion: 'v1', kind: 'Pod', ...fields } as JsonObject
          const request = { ...requestFor(podWith([GOOD])), object }
          const mutated = await engine.mutate(request, callFor())
          expect(mutated.allowed).toBe(true)
          const final = patched(object, mutated)
          const { allowed, status } = await engine.validate(
            { ...request, object: final },
            callFor(),
          )
          if (allowed) expect(isHarmless(object)).toBe(true)
          else expect(status?.message).toMatch(/^Policy signed (failed|error): ./)
        }),
        { numRuns: scale(500) },
      )
    },
  )

  test.each<{ name: string; object: JsonObject }>([
    ...listNames.map((name) => ({
      name: `an unsigned image among ${name}`,
      object: {
        ...podWith([GOOD]),
        spec: { containers: [{ name: 'a', image: GOOD }], [name]: [{ name: 'b', image: BAD }] },
      },
    })),
    {
      name: 'an unsigned image under the name of a signed one',
      object: {
        ...podWith([]),
        spec: {
          containers: [
            { name: 'a', image: GOOD },
            { name: 'a', image: BAD },
          ],
        },
      },
    },
    { name: 'no list of containers', object: { ...podWith([]), spec: {} } },
    { name: 'no spec', object: { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web' } } },
    {
      name: 'a container without an image',
      object: { ...podWith([]), spec: { containers: [{ name: 'a' }] } },
    },
    {
      name: 'an object for a list',
      object: { ...podWith([]), spec: { containers: { 0: { name: 'a', image: GOOD } } } },
    },
    {
      name: 'null for a list',
      object: {
        ...podWith([GOOD]),
        spec: { containers: [{ name: 'a', image: GOOD }], initContainers: null },
      },
    },
  ])('$name is denied', async ({ object }) => {
    const engine = await world.engine([policyText(world.keys)], bySigned)
    const request = { ...requestFor(podWith([GOOD])), object }
    expect((await engine.validate(request, callFor())).allowed).toBe(false)
  })

  test.each([
    { name: 'pods/ephemeralcontainers', subResource: 'ephemeralcontainers', allowed: false },
    { name: 'pods/status, which the policy is not about', subResource: 'status', allowed: true },
  ])('$name: allowed $allowed', async ({ subResource, allowed }) => {
    const engine = await world.engine([policyText(world.keys)], bySigned)
    const spec = {
      containers: [{ name: 'a', image: GOOD }],
      ephemeralContainers: [{ name: 'b', image: BAD }],
    }
    const object = { ...podWith([]), spec }
    const request = {
      ...requestFor(object, { operation: 'UPDATE', oldObject: podWith([GOOD]) }),
      subResource,
    }
    const { patch } = await engine.mutate(request, callFor())
    expect(patch).toEqual([])
    expect((await engine.validate(request, callFor())).allowed).toBe(allowed)
  })

  test.each(['DELETE', 'CONNECT'] as const)(
    '%s is not admitted just because it has no Pod as its object',
    async (operation) => {
      const text = policyText(world.keys).replace('[CREATE, UPDATE]', '["*"]')
      const engine = await world.engine([text], bySigned)
      const old = podWith([BAD])
      const request = {
        ...requestFor(null, { operation, oldObject: old }),
        ...(operation === 'CONNECT' ? { object: { kind: 'PodExecOptions' }, oldObject: null } : {}),
      }
      expect((await engine.mutate(request, callFor())).patch).toEqual([])
      expect((await engine.validate(request, callFor())).allowed).toBe(false)
    },
  )

  test('an image volume is not read by the lists of containers, but by an extractor of the policy', async () => {
    const spec = `  images:
    - name: volumes
      expression: object.spec.?volumes.orValue([]).filter(v, has(v.image)).map(v, v.image.reference)`
    const validations = `    - expression: images.all(name, list, list.all(i, verifyImageSignatures(i, [attestors.release]) > 0))`
    const volumes = [
      { name: 'v', image: { reference: BAD } },
      { name: 'w', emptyDir: {} },
    ]
    const object = { ...podWith([]), spec: { containers: [{ name: 'a', image: GOOD }], volumes } }
    const plain = await world.engine([policyText(world.keys)], bySigned)
    expect((await plain.validate(requestFor(object), callFor())).allowed).toBe(true)
    const reading = await world.engine([policyText(world.keys, { spec, validations })], bySigned)
    expect((await reading.validate(requestFor(object), callFor())).allowed).toBe(false)
  })
})
