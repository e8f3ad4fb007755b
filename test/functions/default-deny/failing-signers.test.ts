import { expect, test } from 'vitest'
import { podWith } from '#test/fakes/world.ts'
import { BOTH, createSigners, TIMEOUT } from './failing-signers-setup.ts'
import { AUDIT, by, connect, deploy, exception, start } from './setup.ts'

// A policy that would deny the request, or that only audits, is no evidence for default deny.

const { world, approved, built, unsigned, NOT_COUNTED, shopWith, defaultDeny } =
  await createSigners()
const { host } = world.registry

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

test("default deny does not count a signer's policy that only audits", async () => {
  const { admit } = await start(world, [shopWith([BOTH], AUDIT), defaultDeny()])
  expect((await admit(podWith([approved.pinned]))).denial).toMatch(/^Policy default-deny failed: /)
})

test("a sealed signature does not stand for its policy's verdict", async () => {
  const { admit } = await start(world, [shopWith([BOTH], TIMEOUT), defaultDeny(AUDIT)])
  const { warnings } = await admit(podWith([built.tagged]))
  expect(warnings).toEqual([expect.stringContaining(NOT_COUNTED)])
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

test('an exception does not let a signer vouch for a tag that nothing pins', async () => {
  const shop = shopWith([BOTH], { validationConfigurations: { mutateDigest: false } })
  const { admit } = await start(world, [shop, exception(['shop']), defaultDeny()])
  expect((await admit(podWith([approved.pinned]))).denial).toBeUndefined()
  expect((await admit(podWith([approved.tagged]))).denial).toMatch(/^Policy default-deny failed: /)
})
