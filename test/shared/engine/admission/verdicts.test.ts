import { describe, expect, test } from 'vitest'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import {
  admit,
  callFor,
  type PushedImage,
  podWith,
  policyText,
  requestFor,
} from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import {
  annotationsOf,
  bundled,
  foreign,
  signed,
  twice,
  unsigned,
  useSignedImages,
  world,
} from './setup.ts'

useSignedImages()

describe('signed and unsigned images', () => {
  test.each([
    { name: 'a signed image is pinned, sealed and admitted', image: () => signed },
    { name: 'an image signed in a Sigstore bundle is too', image: () => bundled },
  ])('$name', async ({ image }) => {
    const engine = await world.engine([policyText(world.keys)])
    const { mutated, final, validated } = await admit(engine, podWith([image().tagged]))
    expect(mutated.patch.map(({ op, path }) => `${op} ${path}`)).toEqual([
      'replace /spec/containers/0/image',
      'add /metadata/annotations',
      'add /metadata/annotations/kyverno.io~1image-verification-outcomes',
      'add /metadata/annotations/countersign.dev~1seal',
    ])
    expect(mutated.patch[0]).toEqual({
      op: 'replace',
      path: '/spec/containers/0/image',
      value: image().pinned,
    })
    expect(annotationsOf(final)[OUTCOMES_ANNOTATION]).toBe(
      '{"signed":{"name":"signed","ruleType":"ImageVerify","message":"success","status":"pass"}}',
    )
    expect(validated).toMatchObject({ allowed: true, warnings: [], patch: [] })
  })

  test.each([
    {
      name: 'an image without a signature is denied',
      image: () => unsigned,
      reason: /no signature found/,
    },
    {
      name: 'an image signed by another key is denied',
      image: () => foreign,
      reason: /does not match this ECDSA P-256 key/,
    },
  ])('$name, and the denial says why', async ({ image, reason }) => {
    const engine = await world.engine([policyText(world.keys)])
    const { mutated, final, validated } = await admit(engine, podWith([image().tagged]))
    expect(mutated.allowed).toBe(true)
    expect(JSON.parse(annotationsOf(final)[OUTCOMES_ANNOTATION] ?? '{}').signed.status).toBe('fail')
    expect(validated.allowed).toBe(false)
    expect(validated.status).toMatchObject({
      code: 403,
      message: expect.stringContaining('Policy signed failed: every image must be signed ('),
    })
    expect(validated.status?.message).toMatch(reason)
  })

  test('one bad image among good ones denies the object', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const { validated } = await admit(engine, podWith([signed.tagged, unsigned.tagged]))
    expect(validated.allowed).toBe(false)
  })
})

describe('actions, required evidence and digests', () => {
  test.each([
    { action: 'Audit', allowed: true, warnings: 1, audited: true },
    { action: 'Warn', allowed: true, warnings: 1, audited: true },
    { action: 'Deny, Warn', allowed: false, warnings: 1, audited: false },
  ])(
    '$action on an unsigned image: allowed $allowed',
    async ({ action, allowed, warnings, audited }) => {
      const spec = `  validationActions: [${action}]`
      const engine = await world.engine([policyText(world.keys, { spec })])
      const { validated } = await admit(engine, podWith([unsigned.tagged]))
      expect(validated.allowed).toBe(allowed)
      const own = validated.warnings.filter((text) => text.startsWith('Policy signed failed: '))
      expect(own).toHaveLength(warnings)
      expect('image-policy-findings' in validated.auditAnnotations).toBe(audited)
    },
  )

  test.each([
    {
      name: 'a policy that verifies nothing is denied',
      validations: '    - expression: "true"',
      message: /^Policy signed failed: no policy names a signer for image /,
    },
    {
      name: 'a policy that tolerates failed verification is denied',
      validations:
        '    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release]) >= 0)',
      message:
        /^Policy signed failed: image .* failed signature or attestation verification \(no signature found; /,
    },
  ])('required: $name', async ({ validations, message }) => {
    const engine = await world.engine([policyText(world.keys, { validations })])
    const { validated } = await admit(engine, podWith([unsigned.tagged]))
    expect(validated.status?.message).toMatch(message)
    expect(validated.warnings).toEqual([])
  })

  test('required: another policy of the request may bring the evidence', async () => {
    const engine = await world.engine([
      policyText(world.keys),
      policyText(world.keys, { name: 'labels', validations: '    - expression: "true"' }),
    ])
    const { validated } = await admit(engine, podWith([signed.tagged]))
    expect(validated.allowed).toBe(true)
  })

  test('verifyDigest: a tag that nobody pinned is denied before any call', async () => {
    const engine = await world.engine([policyText(world.keys)])
    const validated = await engine.validate(requestFor(podWith([signed.tagged])), callFor())
    expect(validated.status?.message).toBe(
      `Policy signed failed: image ${signed.tagged} does not have a digest; the image is in container c0`,
    )
    expect(world.registry.requests).toEqual([])
  })

  test('mutateDigest false with verifyDigest false verifies the tag live', async () => {
    const spec = '  validationConfigurations: {mutateDigest: false, verifyDigest: false}'
    const engine = await world.engine([policyText(world.keys, { spec })])
    const { mutated, validated } = await admit(engine, podWith([signed.tagged]))
    expect(mutated.patch.some(({ path }) => path.startsWith('/spec'))).toBe(false)
    expect(validated.allowed).toBe(true)
  })

  test('a policy that requires two attestors admits an image that both signed, and denies one that only one signed', async () => {
    const validations =
      '    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release, attestors.audit]) == 2)'
    const text = policyText(world.keys, { attestors: ['release', 'audit'], validations })
    const engine = await world.engine([text])
    expect((await admit(engine, podWith([twice.tagged]))).validated.allowed).toBe(true)
    expect((await admit(engine, podWith([signed.tagged]))).validated.allowed).toBe(false)
  })
})

test('fifty concurrent reviews each get their own verdict', FULL_ONLY, async () => {
  const engine = await world.engine([policyText(world.keys)])
  const rows = Array.from(
    { length: 50 },
    (_, index) => [signed, unsigned, foreign, bundled][index % 4] as PushedImage,
  )
  const verdicts = await Promise.all(
    rows.map(async (image, index) => {
      const metadata = { name: `pod-${index}`, namespace: `ns-${index % 3}` }
      const { validated } = await admit(engine, podWith([image.tagged], metadata))
      return validated.allowed
    }),
  )
  expect(verdicts).toEqual(rows.map((image) => image === signed || image === bundled))
})
