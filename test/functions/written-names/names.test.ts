import { afterAll, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import { type JsonObject, mapStrings } from '#shared/json.ts'
import { SEAL_TTL_MS } from '#shared/limits/seal.ts'
import { UNSEALED_ANNOTATION } from '#shared/seal/annotation.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { podWith } from '#test/fakes/world.ts'
import { by, exception, start } from '../default-deny/setup.ts'
import { createShop, ifAny } from '../shop.ts'
import { BANS_TAG, deployment, PIN_WORKLOADS, rule, WANTS_DIGEST, WANTS_VERSION } from './setup.ts'

const { world, signed, unsigned, open, defaultDeny, signer, shopWith } = await createShop()
const shop = signer('shop', 'release')

useHeldTimers((ms) => ms > 1000)
afterAll(() => world.close())

test.each<[string, object[], string]>([
  [
    'a ban of its tag, also beside a rule that wants a digest',
    [shop, rule([WANTS_DIGEST, BANS_TAG])],
    signed.tagged,
  ],
  [
    'a ban of the start of its digest',
    [shop, rule([`!c.image.contains('${signed.digest.slice(7, 19)}')`])],
    signed.tagged,
  ],
  [
    'a validation that wants a second signature for its tag',
    [shopWith([`${by('release')} > 0`, `!i.endsWith(':1.0') || ${by('other')} > 0`])],
    signed.tagged,
  ],
  [
    'a signer whose exception is for any digest',
    [shop, exception(['shop'], { images: [`${unsigned.reference}@sha256:*`] })],
    unsigned.tagged,
  ],
  [
    'a block, although the tag is exempt in another repository',
    [
      shop,
      exception(['shop'], { images: [unsigned.tagged] }),
      printedBlock([unsigned.digest], [`${world.registry.host}/vendor/app`]),
    ],
    unsigned.tagged,
  ],
])('a tag does not get past %s', async (_, documents, tag) => {
  expect(await (await open(documents))(podWith([tag]))).toMatch(/^403 /)
})

test('a pinned template has to pass with its digest too, as its Pods will', async () => {
  const send = await open([shop, rule([WANTS_VERSION])], PIN_WORKLOADS)
  expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
  expect(await send(deployment(signed.tagged))).toMatch(/^403 .*its Pods name/)
})

test('an annotation cannot make a digest that was written by hand pass as a tag', async () => {
  const exempt = exception(['shop'], ifAny(`c.image == '${unsigned.tagged}'`))
  const image = unsigned.pinned
  const pod = withMetadata(podWith([image]), { annotations: { [UNSEALED_ANNOTATION]: image } })
  expect(await (await open([shop, exempt]))(pod)).toMatch(/^503 .*no seal says/)
})

test('sending a Pod again does not renew what its seal says about an added digest', async () => {
  const { admit } = await start(world, [shop, rule([WANTS_VERSION])])
  const first = await admit(podWith([signed.tagged]))
  world.clock.now += SEAL_TTL_MS * 0.75
  const annotations = objectAt(first.object, 'metadata', 'annotations')
  const copy = await admit(withMetadata(podWith([signed.pinned]), { annotations }))
  expect([first.isAdmitted, copy.status?.code]).toEqual([true, 503])
})

test("a volume's tag is verified by itself, beside a container that gets an earlier digest back", async () => {
  const image = await world.push('shop/moved', ['release'])
  const send = await open([shop], PIN_WORKLOADS)
  const oldObject = deployment(image.pinned)
  await pushImage(image.target, { text: 'unsigned', tag: '1.0' })
  const update = JSON.parse(JSON.stringify(deployment(image.tagged)))
  update.spec.template.spec.volumes = [{ name: 'data', image: { reference: image.tagged } }]
  expect(await send(update, { operation: 'UPDATE', oldObject })).toMatch(/^403 .*no signature/)
})

test('an exempt tag is pinned if default deny needs its signature', async () => {
  const send = await open([shop, defaultDeny(), exception(['shop'], { images: [signed.tagged] })])
  expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
})

test('a digest that an earlier update has added counts as written', async () => {
  const onceLabelled = rule([`object.metadata.?labels.a.orValue("") == "" || ${WANTS_VERSION}`])
  const { admit } = await start(world, [shop, onceLabelled])
  const update = (object: JsonObject, oldObject: JsonObject) =>
    admit(object, { operation: 'UPDATE', oldObject })
  const stored = (await admit(podWith([`${signed.reference}@${signed.digest}`]))).object!
  const tagged = mapStrings(stored, (text) =>
    text.startsWith(signed.reference) ? signed.tagged : text,
  )
  const first = await update(tagged, stored)
  const second = await update(withMetadata(first.object!, { labels: { a: 'b' } }), first.object!)
  expect([first.denial, second.status?.code]).toEqual([undefined, 403])
})
