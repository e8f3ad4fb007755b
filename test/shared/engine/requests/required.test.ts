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
      spec: `  validationConfigurations: {verifyDigest: false}\n${spec}`,
    })
  const real = () =>
    policyText(world.keys, {
      name: 'real',
      spec: `  validationConfigurations: {verifyDigest: false}\n  matchImageReferences: [{glob: "*/shop/signed*"}]`,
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
