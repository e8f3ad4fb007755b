import { describe, expect, test } from 'vitest'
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
import { testVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import {
  condition,
  exceptionText,
  excused,
  pinsOf,
  signed,
  texts,
  unsigned,
  useImages,
  world,
} from './exceptions-setup.ts'
import { FAILING, mutating } from './mutating/setup.ts'
import { checks } from './validating/setup.ts'

useImages()

describe('a total exception', () => {
  testVariants([
    { name: 'before', order: [0, 1] },
    { name: 'behind', order: [1, 0] },
  ])(
    'takes precedence when it is listed $name an exception for other images',
    async ({ order }) => {
      const files = [
        exceptionText({}, { name: 'total' }),
        exceptionText({ images: [signed.tagged] }, { name: 'partial' }),
      ]
      const engine = await world.engine([
        policyText(world.keys),
        ...order.map((i) => files[i] ?? ''),
      ])
      const validated = await engine.validate(requestFor(podWith([unsigned.tagged])), callFor())
      expect(validated.allowed).toBe(true)
      expect(validated.record.policies).toMatchObject([
        { status: 'skip', message: 'rule is skipped due to policy exception: shop/total' },
      ])
    },
  )

  test('does not keep another policy from pinning and judging', async () => {
    const engine = await world.engine([
      policyText(world.keys),
      policyText(world.keys, { name: 'strict' }),
      exceptionText(),
    ])
    const { mutated, validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(pinsOf(mutated)).toBe(1)
    expect(withoutSummaries(validated.status?.message)).toBe(
      'Policy strict failed: every image must be signed',
    )
  })

  test('admits under onMissing: deny', async () => {
    const engine = await world.engine([policyText(world.keys), exceptionText()], {
      outcomes: { onMissing: 'deny', lifetimeMs: 120_000 },
    })
    const { validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(validated.allowed).toBe(true)
  })
})

describe('an exception for images', () => {
  test.each([
    { name: 'one about other images', more: {}, told: undefined, used: undefined },
    {
      name: 'one with values as well',
      more: { allowedValues: ['x'] },
      told: 'Policy signed: values are allowed by shop/let',
      used: ['shop/let'],
    },
  ])('$name is reported only if it allowed something', async ({ more, told, used }) => {
    const engine = await world.engine([
      policyText(world.keys),
      exceptionText({ images: [excused.tagged], ...more }),
    ])
    const { validated } = await admit(engine, podWith([signed.tagged]))
    expect(validated.allowed).toBe(true)
    expect(validated.auditAnnotations['image-policy-exceptions']).toBe(told)
    const record = validated.record.policies as { exceptions?: unknown }[]
    expect(record.map(({ exceptions }) => exceptions)).toEqual([used])
    expect(validated.applied?.().map(({ exceptions }) => exceptions)).toEqual([used ?? []])
  })

  test('is reported together with an exception that allows values', async () => {
    const engine = await world.engine([
      policyText(world.keys),
      exceptionText({ images: [excused.tagged] }),
      exceptionText({ allowedValues: ['a'] }, { name: 'values' }),
    ])
    const { validated } = await admit(engine, podWith([excused.tagged]))
    expect(validated.auditAnnotations).toEqual({
      'image-policy-exceptions': `Policy signed: exempted: image ${excused.tagged} (shop/let), values are allowed by shop/values`,
    })
  })

  test('shows expressions what is allowed, and leaves its images out of the lists', async () => {
    const validations = `    - expression: >-
        exceptions.allowedImages == ["${excused.tagged}"] && exceptions.allowedValues == ["a", "b"] &&
        images.containers.all(i, i in exceptions.allowedImages || verifyImageSignatures(i, [attestors.release]) > 0)
    - expression: images.containers.size() == 1`
    const engine = await world.engine([
      policyText(world.keys, { validations }),
      exceptionText({ images: [excused.tagged] }),
      exceptionText({ allowedValues: ['a', 'b'] }, { name: 'values' }),
    ])
    const { validated } = await admit(engine, podWith([excused.tagged, signed.tagged]))
    expect(validated.status?.message).toBeUndefined()
    expect(validated.record.policies).toMatchObject([{ exceptions: ['shop/let', 'shop/values'] }])
  })

  test('is not needed for a policy to read its lists, which are then empty', async () => {
    const validations = `    - expression: >-
        exceptions.allowedImages.size() + exceptions.allowedValues.size() == 0 &&
        images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)`
    const engine = await world.engine([policyText(world.keys, { validations })])
    expect((await admit(engine, podWith([signed.tagged]))).validated.allowed).toBe(true)
  })

  test('is known to validate from the seal, without a call', async () => {
    const files = texts([excused.tagged])
    const object = podWith([excused.tagged])
    const mutated = await (await world.engine(files)).mutate(requestFor(object), callFor())
    const fresh = await world.engine(files, {
      live: () => Promise.reject(new Error('nothing may be found out live')),
    })
    const final = patched(object, mutated)
    const validated = await fresh.validate(requestFor(final), callFor())
    expect(validated).toMatchObject({ allowed: true, record: { seal: 'open' } })
    const again = await fresh.mutate(requestFor(final), callFor())
    expect(again.patch).toEqual([])
  })

  test('admits the digest that its tag points to now, whoever wrote it', async () => {
    const engine = await world.engine(texts([excused.tagged]))
    const validated = await engine.validate(requestFor(podWith([excused.pinned])), callFor())
    expect(validated.allowed).toBe(true)
  })

  test('no longer exempts a digest whose tag is gone, unless it was sealed before', async () => {
    const before = await world.push('tools/moving', [])
    const files = texts([before.tagged])
    const object = podWith([before.tagged])
    const mutated = await (await world.engine(files)).mutate(requestFor(object), callFor())
    world.registry.failures.add(
      { kind: 'status', status: 404 },
      { on: /tools\/moving\/manifests\/1\.0/ },
    )
    const final = patched(object, mutated)
    const sealed = await (await world.engine(files)).validate(requestFor(final), callFor())
    expect(sealed.allowed).toBe(true)
    const bare = podWith([before.pinned])
    const unsealed = await (await world.engine(files)).validate(requestFor(bare), callFor())
    expect(withoutSummaries(unsealed.status?.message)).toBe(
      'Policy signed failed: every image must be signed',
    )
    expect(unsealed.warnings[0]).toMatch(
      /^exception shop\/let could not be evaluated .*: could not check whether the tag of image .* points to its digest: /,
    )
  })

  test('whose tag cannot be looked up does not deny a signed image', async () => {
    world.registry.failures.add({ kind: 'status', status: 500 }, { on: /manifests\/1\.0/ })
    const engine = await world.engine(texts([signed.tagged]))
    const validated = await engine.validate(requestFor(podWith([signed.pinned])), callFor())
    expect(validated.allowed).toBe(true)
  })

  test('that cannot be judged, since the registry is down, exempts nothing', async () => {
    world.registry.failures.add({ kind: 'down' })
    const engine = await world.engine(texts([excused.tagged]))
    const validated = await engine.validate(requestFor(podWith([excused.pinned])), callFor())
    expect(validated.status?.message).toMatch(/^Policy signed error: registry \S+ is unavailable/)
    expect(validated.warnings[0]).toMatch(
      /could not check whether the tag of image .*connection failed/,
    )
  })

  test.each([
    { name: 'expired', spec: { expiresAt: new Date(START + 1000).toISOString() } },
    { name: 'of a condition that does not hold', spec: condition('request.namespace == "x"') },
  ])('exempts nothing when it is $name', async ({ spec }) => {
    const engine = await world.engine([
      policyText(world.keys),
      exceptionText({ images: [excused.tagged], ...spec }),
    ])
    world.clock.now = START + 2000
    expect((await admit(engine, podWith([excused.tagged]))).validated.allowed).toBe(false)
  })
})

describe('an exception that has ended', () => {
  const expiresAt = '2026-02-01T00:00:00Z'
  const ENDED = ` (${ADMISSION_SAYS.exceptionExpired('shop/let', expiresAt)})`
  const elsewhere = [{ name: 'a', expression: "request.namespace == 'elsewhere'" }]

  test.each([
    { name: 'is named if it was total', spec: () => ({}), remark: ENDED },
    {
      name: 'is named if it had the image',
      spec: () => ({ images: [unsigned.tagged] }),
      remark: ENDED,
    },
    { name: 'is not named for an image that passes', spec: () => ({ images: [signed.tagged] }) },
    { name: 'is not named where it never matched', spec: () => ({ matchConditions: elsewhere }) },
    { name: 'is not named in a cluster without it', spec: () => ({}), enabled: [] },
  ])('$name', async ({ spec, remark = '', enabled }) => {
    const texts = [policyText(world.keys), exceptionText({ ...spec(), expiresAt })]
    const { status } = await (await world.engine(texts)).validate(
      requestFor(podWith([signed.pinned, unsigned.pinned])),
      callFor(enabled && { exceptions: new Set(enabled) }),
    )
    expect(withoutSummaries(status?.message)).toBe(
      `Policy signed failed: every image must be signed${remark}`,
    )
  })

  testVariants([
    ['ValidatingPolicy', 'validate', 'vpol', validatingDocument(checks('false'), 'signed')],
    ['MutatingPolicy', 'mutate', 'mpol', mutating('signed', [FAILING])],
  ] as const)('is named in the denial of a %s', async (kind, phase, scope, policy) => {
    const exception = exceptionText({ policyRefs: [{ kind, name: 'signed' }], expiresAt })
    const engine = await world.engine([JSON.stringify(policy), exception])
    const { status } = await engine[phase](requestFor(podWith(['a'])), callFor({ scope }))
    expect(status?.message).toContain(ENDED)
  })
})
