import { existsSync } from 'node:fs'
import { expect, test } from 'vitest'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { pushBuildKitImage } from '#test/fakes/buildkit.ts'
import { UNLOGGED } from '#test/fakes/vendors.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { createProject, KEY, print } from './printed.ts'
import { registry, useVendors, verify } from './vendors.ts'

useVendors()

const NAMED = 'its BuildKit attestation manifests have a signature'
let pushes = 0

async function push(signed: 'attestations' | 'index' | 'nothing', asArtifacts = true) {
  const [target, tag] = [{ url: registry.url, repository: 'acme/shop' }, `v${pushes++}`]
  const { index, images, attestations } = await pushBuildKitImage(target, tag, asArtifacts)
  const reference = `${registry.host}/acme/shop`
  for (const descriptor of { attestations, index: [index], nothing: [] }[signed])
    await signImage(target, { descriptor, reference }, [UNLOGGED.signer], 'dsse')
  return {
    tagged: `${reference}:${tag}`,
    platform: `${reference}@${images[0]!.digest}`,
    attestation: `${reference}@${attestations[0]!.digest}`,
  }
}

describeVariants([
  ['artifacts', true],
  ['images', false],
])('with signed attestation manifests in the form of %s', (_, asArtifacts) => {
  test.each([[[]], [['--print-policy']]])(
    'the tag is rejected, and they are named: %j',
    async (flags) => {
      const { tagged } = await push('attestations', asArtifacts)
      const { code, err } = await (await createProject()).run(tagged, [...KEY, ...flags])
      expect([code, err]).toEqual([1, expect.stringContaining(NAMED)])
    },
  )

  test("the vendor's line verifies, and gets no policy", async () => {
    const { attestation } = await push('attestations', asArtifacts)
    expect(await verify(attestation, KEY)).toMatchObject({
      code: 0,
      err: expect.stringContaining('not an image'),
    })
    const project = await createProject()
    const { code, err } = await project.run(attestation, [...KEY, ...project.printing])
    expect([code, err]).toEqual([2, expect.stringContaining('attestation manifest')])
    expect(existsSync(project.file)).toBe(false)
  })
})

test("the vendor's line changes no policy", async () => {
  const { run, file, read, text } = await print((await push('index')).tagged, KEY)
  const { attestation } = await push('attestations')
  const { code, err } = await run(attestation, [...KEY, '--add-to', file])
  expect([code, err, await read()]).toEqual([
    2,
    expect.stringContaining('attestation manifest'),
    text,
  ])
})

test("they are named for one platform's image, which has them as referrers", async () => {
  expect((await verify((await push('attestations')).platform, KEY)).err).toContain(NAMED)
})

test('attestation manifests without a signature are not named', async () => {
  const { code, err } = await verify((await push('nothing')).tagged, KEY)
  expect([code, err.includes('BuildKit')]).toEqual([1, false])
})
