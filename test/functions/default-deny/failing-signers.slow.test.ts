import { expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { podWith } from '#test/fakes/world.ts'
import { BOTH, createSigners, TIMEOUT } from './failing-signers-setup.ts'
import { by, start } from './setup.ts'

const { world, approved, built, unsigned, shopWith, defaultDeny } = await createSigners()

test.each([
  ['shares its webhook', {}],
  ['has a webhook of its own', TIMEOUT],
])(
  'a denial gives the reason once, and blames no good image, if the signer %s',
  async (_, spec) => {
    const { admit } = await start(world, [shopWith([BOTH], spec), defaultDeny()])
    for (const bad of [built, unsigned]) {
      const { denial = '' } = await admit(podWith([approved.tagged, bad.tagged]))
      expect(denial).not.toContain(approved.reference)
      expect(denial.match(/attestors? (release and )?other/g)).toHaveLength(1)
    }
  },
)

test('an ImageReview names default deny too', async () => {
  const plain = { matchConditions: [], images: [] }
  const { post } = await start(world, [shopWith([BOTH], plain), defaultDeny(plain)], {
    cluster: { imageReview: true },
  })
  const spec = { namespace: 'shop', containers: [{ image: built.pinned }] }
  const review = { apiVersion: 'imagepolicy.k8s.io/v1alpha1', kind: 'ImageReview', spec }
  const { status } = JSON.parse(await (await post(`/v1/prod/${TOKEN}/image-review`, review)).text())
  expect([status.allowed, status.reason]).toEqual([
    false,
    expect.stringContaining('Policy default-deny failed: same cause as policy shop'),
  ])
})

test('an update without a new image stays excused', async () => {
  const reading = {
    matchConditions: [
      { name: 'a', expression: '!object.metadata.?labels.orValue({}).exists(k, k == "a")' },
    ],
  }
  const documents = [shopWith([BOTH], { ...reading, ...TIMEOUT }), defaultDeny(reading)]
  const { admit } = await start(world, documents)
  const earlier = await start(world, [shopWith([`${by('release')} > 0`])])
  const oldObject = (await earlier.admit(podWith([built.pinned]))).object!
  const object = withMetadata(oldObject, { labels: { b: '2' } })
  const { denial, warnings } = await admit(object, { operation: 'UPDATE', oldObject })
  expect([denial, warnings]).toEqual([
    undefined,
    [expect.stringMatching(/^Policy shop .*already failing/)],
  ])
})

test("default deny counts a signer's policy that denies", async () => {
  const { admit } = await start(world, [shopWith([BOTH], {}), defaultDeny()])
  expect((await admit(podWith([approved.pinned]))).denial).toBeUndefined()
})
