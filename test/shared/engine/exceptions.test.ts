import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import {
  admit,
  callFor,
  type PushedImage,
  patched,
  podWith,
  policyText,
  requestFor,
  START,
} from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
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

useImages()

function recordOf(object: JsonObject): Record<string, Record<string, unknown>> {
  const { annotations } = object.metadata as { annotations?: Record<string, string> }
  return JSON.parse(annotations?.[OUTCOMES_ANNOTATION] ?? '{}')
}

describe('a total exception', () => {
  test.each([
    { name: 'skips the policy in both phases', spec: {}, status: 'skip' },
    { name: 'may report a pass', spec: { reportResult: 'pass' }, status: 'pass' },
  ])('$name', async ({ spec, status }) => {
    const engine = await world.engine([policyText(world.keys), exceptionText(spec)])
    const { mutated, final, validated } = await admit(engine, podWith([unsigned.tagged]))
    const message = 'rule is skipped due to policy exception: shop/let'
    expect(pinsOf(mutated)).toBe(0)
    expect(recordOf(final)).toEqual({
      signed: { name: 'exception', ruleType: 'Validation', message, status },
    })
    expect(validated).toMatchObject({
      allowed: true,
      warnings: [],
      auditAnnotations: { 'image-policy-exceptions': `Policy signed: ${message}` },
      record: { policies: [{ policy: 'signed', status, exceptions: ['shop/let'] }] },
    })
    expect(validated.applied?.()).toMatchObject([
      { policy: 'signed', status, exceptions: ['shop/let'] },
    ])
    expect(world.registry.requests).toEqual([])
  })

  test.each([
    { name: 'applies in a cluster without a list of exceptions', exceptions: undefined, is: true },
    { name: 'applies in a cluster that lists it', exceptions: ['shop/let'], is: true },
    {
      name: 'does not apply in a cluster that lists another',
      exceptions: ['shop/other'],
      is: false,
    },
    { name: 'does not apply in a cluster that lists none', exceptions: [], is: false },
  ])('$name', async ({ exceptions, is }) => {
    const engine = await world.engine([policyText(world.keys), exceptionText()])
    const call = exceptions && { exceptions: new Set(exceptions) }
    const { validated, mutated } = await admit(engine, podWith([unsigned.tagged]), {
      mutate: call ?? {},
      validate: call ?? {},
    })
    expect([validated.allowed, pinsOf(mutated)]).toEqual([is, is ? 0 : 1])
  })

  test.each([
    {
      name: 'whose condition holds applies',
      expression: 'object.metadata.name == "web"',
      is: true,
    },
    {
      name: 'whose condition does not hold does not apply',
      expression: 'false && true',
      is: false,
    },
    {
      name: 'for another namespace does not apply',
      expression: 'request.namespace == "x"',
      is: false,
    },
  ])('$name', async ({ expression, is }) => {
    const engine = await world.engine([
      policyText(world.keys),
      exceptionText(condition(expression)),
    ])
    const { validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(validated.allowed).toBe(is)
  })

  describeVariants(['Fail', 'Ignore'])('that cannot be judged under %s', (failurePolicy) => {
    const why = expect.stringMatching(
      /^exception shop\/let could not be evaluated and does not apply: match condition c: no such key/,
    )
    const admitted = async (image: string) => {
      const engine = await world.engine([
        policyText(world.keys, { spec: `  failurePolicy: ${failurePolicy}` }),
        exceptionText(condition('object.metadata.labels.team == "a"')),
      ])
      return (await admit(engine, podWith([image]))).validated
    }

    test('exempts nothing, and the denial says so', async () => {
      const { allowed, status, warnings } = await admitted(unsigned.tagged)
      expect([allowed, withoutSummaries(status?.message)]).toEqual([
        false,
        'Policy signed failed: every image must be signed',
      ])
      expect(warnings[0]).toEqual(why)
    })

    test('denies nothing, and is logged', async () => {
      expect(await admitted(signed.tagged)).toMatchObject({
        allowed: true,
        warnings: [],
        record: { policies: [{ status: 'pass', unjudged: [why] }] },
      })
    })
  })

  test.each([
    { seconds: -1, is: true },
    { seconds: 0, is: true },
    { seconds: 1, is: false },
  ])(
    'admits $seconds s after its expiresAt, by the clock of the review: $is',
    async ({ seconds, is }) => {
      const expiresAt = new Date(START + 3_600_000).toISOString()
      const engine = await world.engine([policyText(world.keys), exceptionText({ expiresAt })])
      world.clock.now = START + 3_600_000 + seconds * 1000
      const { validated } = await admit(engine, podWith([unsigned.tagged]))
      expect(validated.allowed).toBe(is)
    },
  )

  test.each([
    { name: 'a total exception', spec: () => ({}), onMissing: 'verify' },
    { name: 'an exception for images', spec: () => ({ images: ['*'] }), onMissing: 'verify' },
    { name: 'an exception under onMissing: deny', spec: () => ({}), onMissing: 'deny' },
  ] as const)(
    'with $name, a policy that relies on the evidence admits a signed image and no other',
    async ({ spec, onMissing }) => {
      const validations = '    - expression: "true"'
      const engine = await world.engine(
        [
          policyText(world.keys),
          policyText(world.keys, { name: 'noop', validations }),
          exceptionText(spec()),
        ],
        { outcomes: { onMissing, lifetimeMs: 120_000 } },
      )
      const judge = async ({ tagged }: PushedImage) =>
        (await admit(engine, podWith([tagged]))).validated.status?.message
      expect(await judge(signed)).toBeUndefined()
      expect(await judge(unsigned)).toMatch(/^Policy noop failed: .*unsigned.* name both policies/)
    },
  )
})

describe('an exception for images', () => {
  const DENIED = 'Policy signed failed: every image must be signed'

  test('admits its own image and denies another, and pins only the other', async () => {
    const engine = await world.engine(texts([excused.tagged]))
    const only = await admit(engine, podWith([excused.tagged]))
    expect(only.validated.allowed).toBe(true)
    expect(only.validated.auditAnnotations).toEqual({
      'image-policy-exceptions': `Policy signed: exempted: image ${excused.tagged} (shop/let)`,
    })
    const both = await admit(engine, podWith([excused.tagged, unsigned.tagged]))
    expect(pinsOf(both.mutated)).toBe(1)
    expect(withoutSummaries(both.validated.status?.message)).toBe(DENIED)
    expect(both.validated.status?.details?.causes).toMatchObject([
      { field: `signed[${unsigned.pinned}]` },
    ])
  })

  test('that has only allowedValues exempts no image', async () => {
    const engine = await world.engine([
      policyText(world.keys),
      exceptionText({ allowedValues: ['x'] }),
    ])
    expect((await admit(engine, podWith([unsigned.tagged]))).validated.allowed).toBe(false)
  })

  test('applies under onMissing: deny only to images that were sealed', async () => {
    const strict = { outcomes: { onMissing: 'deny', lifetimeMs: 120_000 } } as const
    const engine = await world.engine(texts([excused.tagged]), strict)
    expect((await admit(engine, podWith([excused.tagged]))).validated.allowed).toBe(true)
    const swapped = await admit(engine, podWith([signed.tagged]), {
      between: (object) => ({ ...object, spec: podWith([excused.pinned]).spec as JsonObject }),
    })
    expect(swapped.validated.allowed).toBe(false)
    expect(swapped.validated.warnings[0]).toBe(
      `exception shop/let could not be evaluated and does not apply: the mutate phase sealed no result for image ${excused.pinned}`,
    )
  })

  test.each([
    { name: 'mutate and validate', phases: 2 },
    { name: 'validate alone', phases: 1 },
  ])('does not exempt a digest that its tag does not point to, in $name', async ({ phases }) => {
    const { url } = world.registry
    const other = await pushImage({ url, repository: 'tools/pause' }, { text: 'evil', tag: 'evil' })
    const forged = `${excused.tagged}@${other.digest}`
    const engine = await world.engine(texts([excused.tagged]))
    const object = podWith([forged])
    const mutated = phases === 2 ? await engine.mutate(requestFor(object), callFor()) : undefined
    const final = mutated === undefined ? object : patched(object, mutated)
    const validated = await engine.validate(requestFor(final), callFor())
    expect(withoutSummaries(validated.status?.message)).toBe(DENIED)
  })

  test('does not extend what an earlier seal says about a tag', async () => {
    const text = [policyText(world.keys), exceptionText({ images: ['*/tools/*:1.0'] })]
    const engine = await world.engine(text)
    const once = (await admit(engine, podWith([excused.pinned]))).final
    world.clock.now += 30_000
    const more = await world.push('tools/more', [])
    const images = [excused.pinned, more.pinned]
    const grown = { ...once, spec: podWith(images).spec as JsonObject }
    const mutated = await (await world.engine(text)).mutate(requestFor(grown), callFor())
    world.clock.now = START + 121_000
    const final = patched(grown, mutated)
    const validated = await (await world.engine(text)).validate(requestFor(final), callFor())
    expect(validated.record.seal).toMatch(/^refused: .*expired/)
  })

  test('leaves verifyDigest in force for the other images', async () => {
    const engine = await world.engine(texts([excused.tagged]))
    const excusedOnly = await engine.validate(requestFor(podWith([excused.tagged])), callFor())
    expect(excusedOnly.allowed).toBe(true)
    const other = await engine.validate(
      requestFor(podWith([excused.tagged, signed.tagged])),
      callFor(),
    )
    expect(other.status?.message).toBe(
      `Policy signed failed: image ${signed.tagged} does not have a digest; the image is in container c1`,
    )
  })

  test('is about its own policy only', async () => {
    const engine = await world.engine([
      ...texts([excused.tagged]),
      policyText(world.keys, { name: 'strict' }),
    ])
    const { validated } = await admit(engine, podWith([excused.tagged]))
    expect(withoutSummaries(validated.status?.message)).toBe(
      'Policy strict failed: every image must be signed',
    )
  })
})
