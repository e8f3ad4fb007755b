import { describe, expect, test } from 'vitest'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { admit, callFor, patched, podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { annotationsOf, signed, unsigned, useSignedImages, world } from './setup.ts'

useSignedImages()

describe('when an outside call fails', () => {
  test('a registry that is down leaves the tag unpinned, and the denial says so', async () => {
    world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine([policyText(world.keys)])
    const { mutated, validated } = await admit(engine, podWith([signed.tagged]))
    expect([mutated.allowed, mutated.warnings, validated.warnings]).toEqual([true, [], []])
    expect(validated.status?.message).toMatch(
      /^Policy signed error: registry \S+ is unavailable, so Countersign could not verify image \S+: connection failed/,
    )
  })

  test('an image is denied if the registry sends content that does not match its digest', async () => {
    world.registry.failures.add({ kind: 'wrong-bytes' }, { on: /manifests\/sha256:/ })
    const engine = await world.engine([policyText(world.keys)])
    const validated = await engine.validate(requestFor(podWith([signed.pinned])), callFor())
    expect(validated.allowed).toBe(false)
    expect(validated.status?.message).toMatch(/content hashes to sha256:/)
  })

  test('a request whose deadline has already passed is denied', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const signal = AbortSignal.abort()
    const validated = await engine.validate(
      requestFor(podWith([signed.pinned])),
      callFor({ signal }),
    )
    expect(validated.allowed).toBe(false)
    expect(validated.status?.message).toMatch(/before the deadline/)
  })

  test('failurePolicy Ignore does not admit what could not be verified', async () => {
    world.registry.failures.add({ kind: 'down' })
    const spec = '  failurePolicy: Ignore'
    const engine = await world.engine([policyText(world.keys, { spec })])
    const validated = await engine.validate(requestFor(podWith([signed.pinned])), callFor())
    expect(validated.allowed).toBe(false)
  })

  test('DELETE and CONNECT get no patch', async () => {
    const engine = await world.engine([policyText(world.keys)])
    for (const operation of ['DELETE', 'CONNECT'] as const) {
      const request = { ...requestFor(podWith([signed.tagged])), operation }
      expect((await engine.mutate(request, callFor())).patch).toEqual([])
    }
  })
})

describe('match conditions that cannot be evaluated', () => {
  const broken = (failurePolicy: string) =>
    policyText(world.keys, {
      spec: `  failurePolicy: ${failurePolicy}
  matchConditions:
    - {name: broken, expression: object.metadata.labels.team == 'a'}`,
    })

  test('deny under Fail, with nothing looked up', async () => {
    const engine = await world.engine([broken('Fail')])
    const { mutated, validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(mutated.patch.some(({ path }) => path.startsWith('/spec'))).toBe(false)
    expect(validated.status?.message).toMatch(
      /^Policy signed error: failed to evaluate policy: match condition broken: /,
    )
    expect(world.registry.requests).toEqual([])
  })

  test('admit under Ignore, with a warning, an audit annotation and no fact in the seal', async () => {
    const engine = await world.engine([broken('Ignore')])
    const { final, validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(annotationsOf(final)).toEqual({})
    expect(validated.allowed).toBe(true)
    expect(validated.warnings).toEqual([
      expect.stringMatching(/^Policy signed not applied: failed to evaluate policy: /),
    ])
    expect(validated.auditAnnotations['image-policy-failed-open']).toBe(validated.warnings[0])
    expect(validated.record.policies).toMatchObject([{ policy: 'signed', status: 'failed-open' }])
  })

  test('leave the other policies of the request as they are', async () => {
    const open = broken('Ignore').replace('name: signed', 'name: open')
    const engine = await world.engine([open, policyText(world.keys)])
    const { validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(validated.allowed).toBe(false)
  })
})

test('an unexpected error denies, and its text stays in the log', async () => {
  const now = () => {
    throw new TypeError('something internal')
  }
  const engine = await world.engine([policyText(world.keys)], { now })
  const annotations = { [SEAL_ANNOTATION]: 'v1.test.e30.AAAA' }
  const object = podWith([signed.pinned], { name: 'web', namespace: 'shop', annotations })
  const mutated = await engine.mutate(requestFor(object), callFor())
  const validated = await engine.validate(requestFor(object), callFor())
  expect(mutated.allowed).toBe(true)
  expect(annotationsOf(patched(object, mutated))).toEqual({})
  expect(validated.status).toMatchObject({
    code: 500,
    message: 'Countersign failed internally; see the function log',
  })
  for (const { record } of [mutated, validated]) {
    expect(record).toMatchObject({
      error: 'INTERNAL',
      message: expect.stringContaining('something internal'),
    })
  }
  expect(mutated.warnings).toEqual([
    'images were not pinned: Countersign failed internally; see the function log',
  ])
})
