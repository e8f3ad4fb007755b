import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { JsonObject } from '#shared/json.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import {
  admit,
  callFor,
  createWorld,
  type PushedImage,
  patched,
  podWith,
  policyText,
  requestFor,
  START,
  type World,
} from '#test/fakes/world.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { FAILING, mutating } from './mutating/setup.ts'
import { checks } from './validating/setup.ts'

let world: World
let signed: PushedImage
let excused: PushedImage
let unsigned: PushedImage

beforeAll(async () => {
  world = await createWorld()
  signed = await world.push('shop/signed', ['release'])
  excused = await world.push('tools/pause', [])
  unsigned = await world.push('shop/unsigned', [])
})
afterAll(() => world.close())
beforeEach(() => world.reset())

/** A PolicyException for the policy `signed`, its spec given in JSON. */
function exceptionText(spec: object = {}, { name = 'let', namespace = 'shop' } = {}): string {
  const policyRefs = [{ kind: 'ImageValidatingPolicy', name: 'signed' }]
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name, namespace },
    spec: { policyRefs, ...spec },
  })
}

function recordOf(object: JsonObject): Record<string, Record<string, unknown>> {
  const { annotations } = object.metadata as { annotations?: Record<string, string> }
  return JSON.parse(annotations?.[OUTCOMES_ANNOTATION] ?? '{}')
}

const pinsOf = ({ patch }: { patch: readonly { path: string }[] }) =>
  patch.filter(({ path }) => path.startsWith('/spec')).length

const condition = (expression: string) => ({ matchConditions: [{ name: 'c', expression }] })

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

  test('admits under onMissing: deny', async () => {
    const engine = await world.engine([policyText(world.keys), exceptionText()], {
      outcomes: { onMissing: 'deny', lifetimeMs: 120_000 },
    })
    const { validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(validated.allowed).toBe(true)
  })
})

describe('an exception for images', () => {
  const texts = (images: string[]) => [policyText(world.keys), exceptionText({ images })]
  const DENIED = 'Policy signed failed: every image must be signed'

  test('admits its own image and denies another, and both are pinned', async () => {
    const engine = await world.engine(texts([excused.tagged]))
    const only = await admit(engine, podWith([excused.tagged]))
    expect(only.validated.allowed).toBe(true)
    expect(only.validated.auditAnnotations).toEqual({
      'image-policy-exceptions': `Policy signed: exempted: image ${excused.pinned} (shop/let)`,
    })
    const both = await admit(engine, podWith([excused.tagged, unsigned.tagged]))
    expect(pinsOf(both.mutated)).toBe(2)
    expect(withoutSummaries(both.validated.status?.message)).toBe(DENIED)
    expect(both.validated.status?.details?.causes).toMatchObject([
      { field: `signed[${unsigned.pinned}]` },
    ])
  })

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
      'image-policy-exceptions': `Policy signed: exempted: image ${excused.pinned} (shop/let), values are allowed by shop/values`,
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

  test('that has only allowedValues exempts no image', async () => {
    const engine = await world.engine([
      policyText(world.keys),
      exceptionText({ allowedValues: ['x'] }),
    ])
    expect((await admit(engine, podWith([unsigned.tagged]))).validated.allowed).toBe(false)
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

  test('admits the digest that its tag points to now, whoever wrote it', async () => {
    const engine = await world.engine(texts([excused.tagged]))
    const validated = await engine.validate(requestFor(podWith([excused.pinned])), callFor())
    expect(validated.allowed).toBe(true)
  })

  test('does not extend what an earlier seal says about a tag', async () => {
    const text = [policyText(world.keys), exceptionText({ images: ['*/tools/*:1.0'] })]
    const engine = await world.engine(text)
    const once = (await admit(engine, podWith([excused.tagged]))).final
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
