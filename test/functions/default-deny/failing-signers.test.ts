import { afterAll, beforeEach, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { AUDIT, by, connect, createDocuments, deploy, exception, start } from './setup.ts'

// A policy that would deny the request, or that only audits, is no evidence for default deny.

const world = await createWorld()
const { host } = world.registry
const { shopWith, defaultDeny } = createDocuments(world)
const [approved, built, unsigned] = await Promise.all([
  world.push('shop/approved', ['release', 'other']),
  world.push('shop/built', ['release']),
  world.push('shop/unsigned', []),
])

const BOTH = `${by('release', 'other')} == 2`
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }
const NOT_COUNTED = `policy shop fails, so its verification of image ${built.tagged} does not count`

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

/** Calls only default deny, as when the webhook of the signer's policy has not answered yet. */
async function withoutOwnWebhook(tests: string[]) {
  const functions = await deploy(world, [shopWith(tests, TIMEOUT), defaultDeny()])
  const { validating } = functions.generated
  const webhooks = validating.webhooks.filter(({ clientConfig }) =>
    clientConfig.url?.includes('/default-deny'),
  )
  const generated = { ...functions.generated, configurations: [{ ...validating, webhooks }] }
  return connect(world, functions, { ...functions, generated })
}

test.each([
  ['admits an image with both signatures', approved, undefined],
  ['denies an image with one of two signatures', built, expect.stringContaining(NOT_COUNTED)],
])('by itself, default deny %s', async (_, image, denial) => {
  expect((await (await withoutOwnWebhook([BOTH]))(podWith([image.pinned]))).denial).toEqual(denial)
})

test("default deny cannot tell while the signer's policy ends in an error", async () => {
  const unreadable = `${by('release')} > 0 && object.metadata.labels.absent == ''`
  const admit = await withoutOwnWebhook([`${by('release')} > 0`, unreadable])
  expect((await admit(podWith([built.pinned]))).denial).toMatch(/^Policy default-deny error: /)
})

test.each([
  ["counts a signer's policy that denies", {}, true],
  ['does not count one that only audits', AUDIT, false],
])('default deny %s', async (_, spec, counts) => {
  const { admit } = await start(world, [shopWith([BOTH], spec), defaultDeny()])
  const { denial } = await admit(podWith([approved.pinned]))
  expect(denial).toEqual(
    counts ? undefined : expect.stringMatching(/^Policy default-deny failed: /),
  )
})

test("a sealed signature does not stand for its policy's verdict", async () => {
  const { admit } = await start(world, [shopWith([BOTH], TIMEOUT), defaultDeny(AUDIT)])
  const { warnings } = await admit(podWith([built.tagged]))
  expect(warnings).toEqual([expect.stringContaining(NOT_COUNTED)])
})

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
  expect([status.allowed, status.reason]).toEqual([false, expect.stringContaining(NOT_COUNTED)])
})

test.each([
  ['the whole policy', {}],
  ['its images', { images: [`${host}/shop/*`] }],
])('under an exception for %s, one required signature is enough', async (_, spec) => {
  const documents = [shopWith([BOTH], TIMEOUT), exception(['shop'], spec), defaultDeny()]
  const { admit } = await start(world, documents)
  expect((await admit(podWith([built.tagged]))).denial).toBeUndefined()
  expect((await admit(podWith([unsigned.tagged]))).isAdmitted).toBe(false)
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
