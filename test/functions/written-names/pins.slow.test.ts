import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { stringifyJson } from '#shared/json.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { createBusyMutate } from '#test/fakes/busy.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { podWith } from '#test/fakes/world.ts'
import { by, connect, deploy, exception, type Settings, start } from '../default-deny/setup.ts'
import { createShop, ifAny, NO_PINS, OWN_WEBHOOK } from '../shop.ts'
import { deployment, OF_OPERATOR, PIN_WORKLOADS, SEAL_ONLY } from './setup.ts'

const { world, signed, unsigned, open, signer, shopWith, blockList, defaultDeny } =
  await createShop()
const { host } = world.registry
const [stranger, other] = await Promise.all([
  world.push('stranger/shell', []),
  world.push('stranger/other', []),
])
const shop = signer('shop', 'release')
const DOWN = 'down.example/app:1'
const SETTINGS: [string, Settings][] = [
  ['by default', {}],
  ['if only the seal is trusted', SEAL_ONLY],
]

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

async function sendWhileBusy(documents: object[], image: string) {
  const cluster = { limits: { concurrentReviews: 1000 } }
  const deployed = await deploy(world, documents, { cluster })
  const busy = createBusyMutate(deployed.deployment, 'is at its limit of reviews')
  const post: typeof deployed.post = (url, body) =>
    url.includes('/mutate/') ? busy(url, stringifyJson(body)) : deployed.post(url, body)
  const admit = await connect(world, { ...deployed, post }, deployed)
  const { isAdmitted, status } = await admit(podWith([image]))
  return isAdmitted ? 'admitted' : status.code
}

describe('an exempt tag', () => {
  test.each([
    ['names it', { images: [unsigned.tagged] }],
    ['skips the policy', {}],
  ])('stays as written, and asks no registry, if its exception %s', async (_, spec) => {
    const send = await open([shop, defaultDeny(), exception(['shop', 'default-deny'], spec)])
    expect(await send(podWith([unsigned.tagged]))).toBe(unsigned.tagged)
    expect(world.registry.requests).toEqual([])
  })

  const wantsDigest = { validationConfigurations: { mutateDigest: false, required: false } }

  test.each<[string, object[]]>([
    ['default deny', [defaultDeny()]],
    ['default deny in another webhook', [defaultDeny(OWN_WEBHOOK)]],
    ['a policy that wants digests and adds none', [blockList('other', wantsDigest)]],
  ])("is pinned in a Pod, an operator's too, if %s needs it", async (_, more) => {
    for (const spec of [{}, { images: [signed.tagged] }]) {
      const send = await open([shop, ...more, exception(['shop'], spec)], PIN_WORKLOADS)
      expect(await send(podWith([signed.tagged], OF_OPERATOR))).toBe(signed.pinned)
    }
  })

  test('is pinned and denied if a condition leaves its digest out', async () => {
    const exempt = exception(['shop'], ifAny(`!c.image.endsWith('@${unsigned.digest}')`))
    const send = await open([shop, exempt])
    expect(await send(podWith([unsigned.tagged]))).toMatch(/^403 .*no signature/)
    expect(await send(podWith([signed.tagged]))).toBe(signed.tagged)
  })
})

describe('an exception for one build', () => {
  const images = [
    `${stranger.reference}@${stranger.digest}`,
    `${other.reference}@${stranger.digest}`,
    `down.example/app@${stranger.digest}`,
  ]
  const documents = [shop, defaultDeny(), exception(['default-deny'], { images })]

  test.each(SETTINGS)('pins the tag that points to it, and no other, %s', async (_, settings) => {
    const send = await open(documents, settings)
    expect(await send(podWith([stranger.tagged]))).toBe(stranger.pinned)
    expect(await send(deployment(stranger.tagged))).toBe(stranger.tagged)
    for (const object of [podWith([other.tagged]), deployment(other.tagged)])
      expect(await send(object)).toMatch(/^403 /)
  })

  test.each(SETTINGS)('gives 503 while the registry is down, %s', async (_, settings) => {
    const send = await open(documents, settings)
    for (const object of [podWith([DOWN]), deployment(DOWN)])
      expect(await send(object)).toMatch(/^503 .*down\.example/)
  })

  test('gives 503 while mutate is busy', async () => {
    expect(await sendWhileBusy(documents, stranger.tagged)).toBe(503)
  })

  test('pins a template if workloads are pinned', async () => {
    const send = await open(documents, PIN_WORKLOADS)
    expect(await send(deployment(stranger.tagged))).toBe(stranger.pinned)
  })

  test('pins by a condition that names the digest', async () => {
    const exempt = exception(['default-deny'], ifAny(`c.image.endsWith('@${stranger.digest}')`))
    const send = await open([shop, defaultDeny(), exempt])
    expect(await send(podWith([stranger.tagged]))).toBe(stranger.pinned)
    expect(await send(podWith([other.tagged]))).toMatch(/^403 /)
  })

  test("pins nothing for a signer's policy that has mutateDigest off", async () => {
    const exempt = exception(['shop'], { images: [`${unsigned.reference}@${unsigned.digest}`] })
    const send = await open([shopWith([`${by('release')} > 0`], NO_PINS), exempt])
    expect(await send(podWith([unsigned.tagged]))).toMatch(/^403 /)
    expect(await send(podWith([signed.tagged]))).toBe(signed.tagged)
  })
})

describe('beside a block, an exempt tag of another repository', () => {
  const documents = [
    defaultDeny(),
    exception(['default-deny'], { images: [`${host}/stranger/*`, DOWN] }),
    printedBlock([stranger.digest], [`${host}/vendor/app`]),
  ]

  test.each(SETTINGS)('is denied if it is blocked, and else stays, %s', async (_, settings) => {
    const send = await open(documents, settings)
    for (const create of [(image: string) => podWith([image]), deployment]) {
      expect(await send(create(stranger.tagged))).toMatch(/^403 .*blocked/)
      for (const image of [other.tagged, DOWN]) expect(await send(create(image))).toBe(image)
    }
  })

  test('is denied while mutate is busy too', async () => {
    expect(await sendWhileBusy(documents, stranger.tagged)).toBe(403)
    expect(await sendWhileBusy(documents, other.tagged)).toBe('admitted')
  })

  test('is resolved once for both phases', async () => {
    await (await start(world, documents)).admit(podWith([other.tagged]))
    expect(world.registry.requests).toHaveLength(1)
  })
})

test("a signer in another webhook counts if it has default deny's namespace selector", async () => {
  const namespaceSelector = { matchExpressions: [{ key: 'legacy', operator: 'DoesNotExist' }] }
  const matchConstraints = { ...shop.spec.matchConstraints, namespaceSelector }
  const send = await open([
    signer('shop', 'release', { matchConstraints, ...OWN_WEBHOOK }),
    defaultDeny({ matchConstraints }),
  ])
  expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
  expect(await send(podWith([stranger.tagged]))).toMatch(/^403 /)
})
