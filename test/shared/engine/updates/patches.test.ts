import { describe, expect, test } from 'vitest'
import { callFor, said } from '#test/fakes/world.ts'
import { by, mirror } from './patches-setup.ts'
import {
  about,
  aboutPods,
  OWNED,
  objectOf,
  signed,
  unsigned,
  useSignedImages,
  world,
  write,
} from './setup.ts'

useSignedImages()

describe('what must not be patched', () => {
  test("a node's other Pods are denied", async () => {
    const engine = await world.engine([aboutPods()])
    const request = by('system:nodes', objectOf('Pod', { c: unsigned.pinned }))
    expect(said(await engine.validate(request, callFor()))).toContain('must be signed')
  })

  test('the annotation of a mirror Pod counts only from a node', async () => {
    const engine = await world.engine([aboutPods()])
    const request = by('people', mirror(signed.tagged))
    expect(JSON.stringify((await engine.mutate(request, callFor())).patch)).toContain(signed.pinned)
    expect(said(await engine.validate(request, callFor()))).toContain('does not have a digest')
  })

  test.each([
    { name: 'is admitted if it is signed', image: () => signed.tagged, says: /^admitted$/ },
    { name: 'is denied if it is unsigned', image: () => unsigned.tagged, says: /must be signed/ },
    { name: 'is denied if it is gone', image: () => `${signed.reference}:2`, says: /not found/ },
    {
      name: 'is denied by a policy that demands digests and writes none',
      image: () => signed.tagged,
      spec: '  validationConfigurations: {mutateDigest: false}',
      says: /does not have a digest; the image is in container c$/,
    },
  ])('the tag of an owned object that has to be judged $name', async ({ image, spec, says }) => {
    const engine = await world.engine([about('apps', 'statefulsets', spec)])
    const { patch, said } = await write(
      engine,
      objectOf('StatefulSet', { c: image() }, { metadata: OWNED }),
    )
    expect([patch, said]).toEqual([[], expect.stringMatching(says)])
  })
})
