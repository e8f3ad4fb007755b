import { afterAll, beforeEach, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import * as hashes from '#shared/deployment/settings-hash.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_MESSAGE_CHARS, MAX_WARNINGS_CHARS } from '#shared/limits/review.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { AUDIT, connect, createDocuments, deploy, start } from './default-deny/setup.ts'

const world = await createWorld()
const { signer, defaultDeny } = createDocuments(world)
const [signed, unsigned, stranger] = await Promise.all([
  world.push('shop/web', ['release']),
  world.push('shop/unsigned', []),
  world.push('mesh/proxy', []),
])
const contact = 'https://wiki.shop.test/images'
const ENDING = `; for help: ${contact}`
const WARNING = `for help with these warnings: ${contact}`
const DENY = { validationActions: ['Deny'] }
const WARN = { validationActions: ['Warn'] }
const PROJECT = [signer('shop', 'release'), defaultDeny()]

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

const settings = (cluster: object = {}, config: object = {}) => ({
  config: { contact, ...config },
  cluster,
})

/** Policies whose messages together are longer than any limit. */
const listWordy = (spec: object) =>
  Array.from({ length: 30 }, (_, at) =>
    requireTeam(`team-${at}`, ['pods'], { spec, validation: { message: 'no team '.repeat(100) } }),
  )

/** What follows the first mention of the contact. */
const findEnding = (message = '') => message.slice(message.indexOf(ENDING))

test.each<[string, object[], string]>([
  ["a signer's policy and default deny", PROJECT, unsigned.tagged],
  ['default deny alone', PROJECT, stranger.tagged],
  ['a ValidatingPolicy', [requireTeam('team', ['pods'], { spec: DENY })], signed.tagged],
  [
    'a namespaced policy',
    [requireTeam('team', ['pods'], { namespace: 'shop', spec: DENY })],
    signed.tagged,
  ],
  ['a MutatingPolicy', [labelling('label', 'a', 'object.metadata.labels.absent')], signed.tagged],
  ['policies whose messages are cut', listWordy(DENY), signed.tagged],
])('the contact ends the denial of %s, once', async (_, documents, image) => {
  const { admit, lines } = await start(world, documents, settings())
  const { denial = '', warnings } = await admit(podWith([image]))
  expect([findEnding(denial), warnings]).toEqual([ENDING, []])
  expect(denial.length).toBeLessThanOrEqual(MAX_MESSAGE_CHARS)
  expect(JSON.stringify(lines)).not.toContain(contact)
})

test('the contact ends the denial in an outage', async () => {
  const { admit } = await start(world, PROJECT, settings())
  world.registry.failures.add({ kind: 'down' })
  const { status, denial } = await admit(podWith([signed.tagged]))
  expect([status.code, findEnding(denial)]).toEqual([503, ENDING])
})

const PATH = `/v1/prod/${TOKEN}/ivpol/validate`
const toReview = (object: JsonObject) => JSON.parse(JSON.stringify(review({ object })))

test('the contact ends the denial past the limit of concurrent reviews', async () => {
  const { post } = await deploy(world, PROJECT, settings({ limits: { concurrentReviews: 1 } }))
  const send = async () => (await post(PATH, toReview(podWith([unsigned.pinned])))).text()
  const texts = await Promise.all([send(), send()])
  const found = texts.map((text) => JSON.parse(text).response.status)
  expect(found.map(({ code, message }) => [code, findEnding(message)]).sort()).toEqual([
    [403, ENDING],
    [429, ENDING],
  ])
})

test('the contact ends the denial of a review that is too large', async () => {
  const own = settings({ limits: { bodyBytes: 65_536 } })
  const annotations = { a: 'a'.repeat(70_000) }
  const { post } = await deploy(world, PROJECT, own)
  const pod = podWith([signed.pinned], { name: 'web', namespace: 'shop', annotations })
  const { status } = JSON.parse(await (await post(PATH, toReview(pod))).text()).response
  expect([status.code, findEnding(status.message)]).toEqual([413, ENDING])
})

test('a caller without a token does not get the contact', async () => {
  const { post } = await deploy(world, PROJECT, settings())
  const response = await post(PATH.replace(TOKEN, 'a'.repeat(32)), toReview(podWith([])))
  expect([response.status, await response.text()]).toEqual([404, ''])
})

test.each<[string, JsonObject]>([
  ['an unsigned image', { namespace: 'shop', containers: [{ image: unsigned.tagged }] }],
  ['a malformed review', { containers: 1 }],
])("the contact ends an ImageReview's reason for %s", async (_, spec) => {
  const plain = { matchConditions: [], images: [] }
  const documents = [signer('shop', 'release', plain), defaultDeny(plain)]
  const { post } = await deploy(world, documents, settings({ imageReview: true }))
  const body = { apiVersion: 'imagepolicy.k8s.io/v1alpha1', kind: 'ImageReview', spec }
  const { status } = JSON.parse(await (await post(`/v1/prod/${TOKEN}/image-review`, body)).text())
  expect(findEnding(status.reason)).toBe(ENDING)
})

test.each<[string, object[], object?]>([
  ['two policies on trial', [signer('shop', 'release', AUDIT), defaultDeny(AUDIT)]],
  ['both phases', [signer('shop', 'release', WARN), requireTeam('team', ['pods'])]],
  ['a cluster in audit mode', PROJECT, { mode: 'audit' }],
  ['more policies than fit', listWordy(WARN)],
])('the warnings of %s have the contact once', async (_, documents, cluster) => {
  const { admit } = await start(world, documents, settings(cluster))
  const { isAdmitted, warnings } = await admit(podWith([unsigned.tagged]))
  expect([isAdmitted, warnings.filter((each) => each.includes(contact))]).toEqual([true, [WARNING]])
  expect(warnings.join('').length).toBeLessThanOrEqual(MAX_WARNINGS_CHARS)
})

test('a Pod that passes gets no warning', async () => {
  const { admit } = await start(world, PROJECT, settings())
  expect((await admit(podWith([signed.tagged]))).warnings).toEqual([])
})

test('another contact changes no webhook and no hash of the settings, and keeps a seal', async () => {
  const before = await deploy(world, PROJECT, settings())
  const after = await deploy(world, PROJECT, settings({}, { contact: '#platform' }))
  const describe = ({ deployment: { config }, generated }: typeof before) => ({
    webhooks: generated.configurations,
    hashes: Object.values(hashes).map((hash) => hash(config, config.clusters[0]!, nodeHash)),
  })
  expect(describe(after)).toEqual(describe(before))

  const post: typeof after.post = (url, body) =>
    (url.includes('/mutate') ? before : after).post(url, body)
  const admit = await connect(world, { ...after, post }, before)
  const { isAdmitted, warnings } = await admit(podWith([signed.tagged]))
  expect([isAdmitted, warnings]).toEqual([true, []])
  expect(after.lines).toMatchObject([{ phase: 'validate', seal: 'open' }])
})
