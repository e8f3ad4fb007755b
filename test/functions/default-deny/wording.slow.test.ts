import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { applying, rewriting } from '#test/fakes/pod-mutations.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { AUDIT, createDocuments, start } from './setup.ts'

// Denials as a developer reads them, who has nothing but kubectl.

const world = await createWorld()
const { host } = world.registry
const { signer, defaultDeny } = createDocuments(world)
const [signed, unsigned, stranger, ofTeam] = await Promise.all([
  world.push('shop/web', ['release']),
  world.push('shop/unsigned', []),
  world.push('mesh/proxy', []),
  world.push('team/api', ['other']),
])
const MISSING = `${host}/shop/web:missing`
const shop = signer('shop', 'release')
const PROJECT = [shop, defaultDeny()]

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

const open = async (documents: object[], config: object = {}) =>
  (await start(world, documents, { config })).admit

const withSpec = (spec: JsonObject): JsonObject => ({
  ...podWith([]),
  spec: { containers: [{ name: 'web', image: signed.tagged }], ...spec },
})

function toWorkload(kind: 'Deployment' | 'CronJob', image: string): JsonObject {
  return withMetadata(JSON.parse(JSON.stringify(workload(kind, image))), { namespace: 'shop' })
}

const getLastClause = (denial = '') => denial.split('; ').at(-1)

test("the signer's sentence comes before that of default deny", async () => {
  const { denial, status } = await (await open(PROJECT))(podWith([unsigned.tagged]))
  expect(denial).toBe(
    `Policy shop failed: not signed by the key of this project: ${unsigned.pinned} (no signature found; sign the image as the policy requires); Policy default-deny failed: same cause as policy shop; the image is in container c0`,
  )
  expect(status.code).toBe(403)
})

test.each([
  ['once of an unsigned image', [unsigned], ['shop']],
  ['of a stranger beside it too', [unsigned, stranger], ['shop', 'default-deny']],
])('a trial of both policies warns %s', async (_, images, policies) => {
  const admit = await open([signer('shop', 'release', AUDIT), defaultDeny(AUDIT)])
  const { warnings } = await admit(podWith(images.map(({ tagged }) => tagged)))
  expect(warnings.map((each) => each.split(' ')[1])).toEqual(policies)
})

test("in an outage, the signer's policy gives the cause, and asking for an exception comes last", async () => {
  const admit = await open(PROJECT)
  world.registry.failures.add({ kind: 'down' })
  expect((await admit(podWith([signed.pinned]))).denial).toMatch(
    /^Policy shop error: registry .* try again later; Policy default-deny error: same cause as policy shop; the image is in container c0; to admit it unverified meanwhile, ask for an exception/,
  )
})

describeVariants(['verify', 'deny'])('with onMissing: %s, a denial names', (onMissing) => {
  const outcomes = { key: { secrets: [{ id: 'a', env: 'SEAL' }] }, onMissing }

  test.each<[string, JsonObject, string]>([
    ['only the container that fails', podWith([signed.tagged, unsigned.tagged]), 'container c1'],
    ['the container of a stranger', podWith([signed.tagged, stranger.tagged]), 'container c1'],
    [
      'the container of a tag that does not exist',
      podWith([signed.tagged, MISSING]),
      'container c1',
    ],
    [
      'the container of a name that is not valid',
      podWith([signed.tagged, `${host}/shop/Web:1`]),
      'container c1',
    ],
    [
      'each container with the image',
      podWith([unsigned.tagged, signed.tagged, unsigned.tagged]),
      'container c0 and container c2',
    ],
    [
      'five of many containers',
      podWith(Array(7).fill(stranger.tagged)),
      `${[0, 1, 2, 3, 4].map((at) => `container c${at}`).join(', ')} and 2 more`,
    ],
    [
      'an init container',
      withSpec({ initContainers: [{ name: 'migrate', image: unsigned.tagged }] }),
      'init container migrate',
    ],
    [
      'an image volume',
      withSpec({ volumes: [{ name: 'model', image: { reference: stranger.pinned } }] }),
      'volume model',
    ],
    ["a Deployment's container", toWorkload('Deployment', unsigned.tagged), 'container app'],
    ["a CronJob's container", toWorkload('CronJob', stranger.tagged), 'container app'],
  ])('%s', async (_, object, place) => {
    const { denial } = await (await open(PROJECT, { outcomes }))(object)
    expect(getLastClause(denial)).toBe(`the image is in ${place}`)
  })

  test('the container of each image', async () => {
    const admit = await open(PROJECT, { outcomes })
    const { denial } = await admit(podWith([stranger.tagged, signed.tagged, unsigned.tagged]))
    expect(getLastClause(denial)).toBe(
      `image ${unsigned.tagged} is in container c2, image ${stranger.tagged} is in container c0`,
    )
  })

  test('an ephemeral container', async () => {
    const admit = await open(PROJECT, { outcomes })
    const oldObject = (await admit(withSpec({}))).object!
    const ephemeralContainers = [{ name: 'debugger', image: unsigned.tagged }]
    const object = { ...oldObject, spec: { ...Object(oldObject.spec), ephemeralContainers } }
    const subResource = 'ephemeralcontainers'
    const { denial } = await admit(object, { operation: 'UPDATE', oldObject, subResource })
    expect(getLastClause(denial)).toBe('the image is in ephemeral container debugger')
  })
})

test('a denial of many images lists only their containers', async () => {
  const images = ['a', 'b', 'c', 'd'].map((name) => `${host}/mesh/${name}:1`)
  const { denial } = await (await open(PROJECT))(podWith(images))
  expect(getLastClause(denial)).toBe(
    'the images are in container c0, container c1, container c2 and container c3',
  )
})

test('a denial names an injected sidecar', async () => {
  const sidecar = `Object.spec.containers{name: 'mesh-proxy', image: '${stranger.tagged}'}`
  const inject = applying('inject', `Object{spec: Object.spec{containers: [${sidecar}]}}`)
  const { denial } = await (await open([...PROJECT, inject]))(withSpec({}))
  expect(getLastClause(denial)).toBe('the image is in container mesh-proxy')
})

test('a denial names the container whose image was rewritten', async () => {
  const { denial } = await (await open([shop, rewriting('/shop/', '/cache/')]))(withSpec({}))
  expect(denial).toMatch(/: add a glob .*; the image is in container web$/)
})

test.each([
  ['an unsigned image', unsigned.tagged],
  ['a tag that does not exist', MISSING],
])('both phases give one warning with the container for %s', async (_, image) => {
  const admit = await open([signer('shop', 'release', { validationActions: ['Warn'] })])
  const { warnings } = await admit(podWith([signed.tagged, image]))
  expect(warnings.map(getLastClause)).toEqual(['the image is in container c1'])
})

test('signing comes before a login that only the platform team can give', async () => {
  const hidden = await world.push('shop/hidden', ['release'])
  const admit = await open([shop])
  world.registry.failures.add({ kind: 'status', status: 403 }, { on: /hidden/ })
  expect((await admit(podWith([hidden.pinned, unsigned.pinned]))).denial).toContain(
    'sign the image as the policy requires; check the name, or ask the platform team to give Countersign a login',
  )
})

describe("a team's own key", () => {
  const own = signer('team', 'other')
  const namespaced = (namespace: string, spec: object = {}) => ({
    ...own,
    kind: 'NamespacedImageValidatingPolicy',
    metadata: { name: 'our-key', namespace },
    spec: { ...own.spec, ...spec },
  })
  const selecting = (namespace: string) => {
    const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } }
    const matchConstraints = { ...own.spec.matchConstraints, namespaceSelector }
    return signer('team', 'other', { matchConstraints })
  }
  const IGNORED = 'policy shop/our-key does not count for default deny, because it is namespaced: '
  const ADVICE =
    'ask for a cluster-wide policy for the signer with a namespaceSelector for kubernetes.io/metadata.name: shop, or an exception to policy default-deny'

  test.each([
    ['a Pod', podWith([ofTeam.tagged])],
    ['a Deployment', toWorkload('Deployment', ofTeam.tagged)],
  ])('the denial of %s says that a namespaced policy does not count', async (_, object) => {
    const { denial } = await (await open([...PROJECT, namespaced('shop')]))(object)
    expect(denial).toContain(
      `no policy names a signer for image ${ofTeam.tagged}, and ${IGNORED}correct the name, or ${ADVICE}`,
    )
  })

  test("it says so beside a signer's policy that leaves the request out", async () => {
    const matchConditions = [{ name: 'lab', expression: "request.namespace == 'lab'" }]
    const elsewhere = signer('team', 'other', { matchConditions })
    const admit = await open([...PROJECT, namespaced('shop'), elsewhere])
    expect((await admit(podWith([ofTeam.tagged]))).denial).toContain(IGNORED + ADVICE)
  })

  test('a trial says so too', async () => {
    const admit = await open([shop, defaultDeny(AUDIT), namespaced('shop')])
    expect((await admit(podWith([ofTeam.tagged]))).warnings).toEqual([
      expect.stringContaining(IGNORED),
    ])
  })

  test.each([
    ['is in another namespace', namespaced('billing')],
    ['is about other images', namespaced('shop', { matchImageReferences: [{ glob: 'a/*' }] })],
  ])('the denial is silent about a policy that %s', async (_, policy) => {
    const [before, after] = [await open(PROJECT), await open([...PROJECT, policy])]
    const pod = podWith([ofTeam.tagged])
    expect((await after(pod)).denial).toBe((await before(pod)).denial)
  })

  test.each([
    ['its own namespace', 'shop', true],
    ['another namespace', 'billing', false],
  ])('the advised policy for %s admits the image: %s', async (_, namespace, isAdmitted) => {
    const admit = await open([...PROJECT, selecting(namespace)])
    expect((await admit(podWith([ofTeam.tagged]))).isAdmitted).toBe(isAdmitted)
  })
})

test('a denial for a missing log entry names the field that does without one', async () => {
  const [{ name, cosign }] = shop.spec.attestors
  const admit = await open([
    signer('shop', 'release', {
      attestors: [{ name, cosign: { ...cosign, ctlog: { rekorPubKey: world.keys.other } } }],
    }),
  ])
  expect((await admit(podWith([signed.tagged]))).denial).toContain('ctlog.insecureIgnoreTlog: true')
})
