import { describe, expect, test } from 'vitest'
import { applyPatch } from '#shared/admission/patch.ts'
import { podWith, policyText, requestFor } from '#test/fakes/world.ts'
import { decodePatch, setUp, signed, unsigned, useSignedImages, world } from './setup.ts'

useSignedImages()

describe('required', () => {
  const noop = (spec = '') =>
    policyText(world.keys, {
      name: 'noop',
      validations: '    - expression: "true"',
      spec: `  validationConfigurations: {verifyDigest: false, mutateDigest: false}\n${spec}`,
    })
  const real = () =>
    policyText(world.keys, {
      name: 'real',
      spec: `  validationConfigurations: {verifyDigest: false, mutateDigest: false}\n  matchImageReferences: [{glob: "*/shop/signed*"}]`,
    })

  test.each([
    { name: 'is met by another policy', images: () => [signed.tagged], met: true },
    {
      name: 'denies and names an image that no policy verified',
      images: () => [unsigned.tagged],
      met: false,
    },
    {
      name: 'denies if one of several images is not verified',
      images: () => [signed.tagged, unsigned.tagged],
      met: false,
    },
  ])('$name, in any order of policies', async ({ images, met }) => {
    const expected = met
      ? undefined
      : expect.stringContaining(
          `Policy noop failed: no policy names a signer for image ${unsigned.tagged}`,
        )
    for (const texts of [
      [noop(), real()],
      [real(), noop()],
      [real().replace('name: real', 'name: a'), noop()],
    ]) {
      const call = await setUp(texts)
      const { status } = await call('ivpol/validate', requestFor(podWith(images())))
      expect(status?.message).toEqual(expected)
    }
  })

  test('evidence from one request does not count for the next', async () => {
    const ofCreation = `${real()}  matchConditions: [{name: new, expression: "oldObject == null"}]\n`
    const call = await setUp([noop(), ofCreation])
    const pod = podWith([signed.tagged])
    expect((await call('ivpol/validate', requestFor(pod))).allowed).toBe(true)
    const update = {
      ...requestFor(pod),
      operation: 'UPDATE',
      oldObject: podWith([unsigned.tagged]),
    } as const
    expect((await call('ivpol/validate', update)).status.message).toMatch(
      /policy real names a signer .* leave this request out/,
    )
  })
})

test('a missing image denies, and the other images are still pinned', async () => {
  const gone = signed.tagged.replace('shop/signed', 'shop/gone')
  const text = policyText(world.keys, {
    name: 'pin',
    spec: `  matchImageReferences: [{glob: "${world.registry.host}/*"}]\n  validationConfigurations: {required: false}`,
    validations: '    - expression: "true"',
  })
  const call = await setUp([text])
  const object = podWith([signed.tagged, gone, unsigned.pinned, 'docker.io/library/xx:1'])
  const mutated = await call('ivpol/mutate', requestFor(object))
  const patch = decodePatch(mutated.patch).filter(({ path }) => path.startsWith('/spec'))
  expect(patch).toEqual([{ op: 'replace', path: '/spec/containers/0/image', value: signed.pinned }])
  const final = applyPatch(object, decodePatch(mutated.patch))
  const again = await call('ivpol/mutate', requestFor(final))
  expect(again.patch).toBeUndefined()
  const validated = await call('ivpol/validate', requestFor(final))
  const { message } = validated.status
  expect(message).toMatch(
    /^Policy pin error: tag not found, so Countersign could not verify image \S+shop\/gone:1\.0; correct the name, or push the image/,
  )
  expect(validated.status.details.causes).toEqual([
    {
      reason: 'ImageVerificationError',
      field: `pin[${gone}]`,
      message: expect.stringContaining(
        `failed to update digest: failed to resolve digest for image ${gone}: `,
      ),
    },
  ])
})
