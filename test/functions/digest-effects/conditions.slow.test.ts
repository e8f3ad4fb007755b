import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { podWith } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { AUDIT, by, exception, type Settings, start } from '../default-deny/setup.ts'
import { CONTAINERS, createShop, ifAny, NO_PINS, OWN_WEBHOOK, RELEASES } from './setup.ts'

const shop = await createShop()
const { world, signed, unsigned, foreign, open, signer, shopWith, byName, blockList, defaultDeny } =
  shop
const vendor = await world.push('vendor/db', ['other'])

const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })
const releases = (spec = {}) => signer('shop', 'release', { ...RELEASES, ...spec })
const pinsAll = (spec = {}) => byName('true', spec)
const SEAL_ONLY = { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } }
const UNSIGNED = /^403 .*no signature found/

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describe('a digest that would take an image out of a denying policy', () => {
  const namespaced = {
    ...releases(NO_PINS),
    kind: 'NamespacedImageValidatingPolicy',
    metadata: { name: 'shop', namespace: 'shop' },
  }
  const extractor = `${CONTAINERS}.map(c, c.image).filter(i, i.matches(':[0-9.]+$'))`

  testVariants<[string, object[], Settings?]>(
    [
      ['the policy pins', [releases()]],
      ['workloads are pinned too', [releases()], { cluster: { pin: 'workloads' } }],
      ['only the seal is trusted', [releases()], { config: SEAL_ONLY }],
      ['an earlier webhook pins', [releases(OWN_WEBHOOK), pinsAll()]],
      ['only another webhook pins', [releases(NO_PINS), pinsAll()]],
      ['the policy is namespaced', [namespaced, pinsAll()]],
      ['default deny needs the policy', [releases(), defaultDeny()]],
      ['default deny needs its sealed facts', [releases(), defaultDeny()], { config: SEAL_ONLY }],
      [
        'default deny has the condition',
        [signer('shop', 'release', { validationActions: ['Deny'] }), defaultDeny(RELEASES)],
      ],
    ],
    oneIn(3),
  )('is added only to a good image if %s', async (_, documents, settings) => {
    const send = await open(documents, settings)
    expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
    for (const object of [podWith([unsigned.tagged]), deployment(unsigned.tagged)])
      expect(await send(object)).toMatch(UNSIGNED)
    expect(await send(podWith([signed.tagged, unsigned.tagged]))).toMatch(/^403 /)
    expect(await send(deployment(signed.tagged))).toContain(signed.tagged)
  })

  test('is added only to a good image if an extractor reads the name', async () => {
    const send = await open([
      signer('shop', 'release', { images: [{ name: 'containers', expression: extractor }] }),
    ])
    expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
    expect(await send(podWith([unsigned.tagged]))).toMatch(UNSIGNED)
  })

  test('does not hide a stranger from a default-deny policy with that condition', async () => {
    const send = await open([signer('shop', 'release'), defaultDeny(RELEASES)])
    const stranger = `${vendor.reference}@${vendor.digest}`
    expect(await send(podWith([signed.tagged, stranger]))).toMatch(
      /^403 .*no policy names a signer/,
    )
  })

  test("is added together with those of the policy's own tags", async () => {
    const withVendor = ifAny(`c.image == '${vendor.tagged}'`)
    const send = await open([
      releases({ ...withVendor, ...OWN_WEBHOOK }),
      signer('vendor', 'other'),
    ])
    expect(await send(podWith([vendor.tagged, signed.tagged]))).toBe(
      `${vendor.pinned},${signed.pinned}`,
    )
    expect(await send(podWith([vendor.tagged, unsigned.tagged]))).toMatch(UNSIGNED)
  })

  test('is not written back beside a new image that the policy fails', async () => {
    const send = await open([releases()], { cluster: { pin: 'workloads' } })
    const { admit } = await start(world, [releases()], { cluster: { pin: 'workloads' } })
    const oldObject = (await admit(deployment(signed.tagged))).object!
    const apply = (...sidecars: string[]) => {
      const object = JSON.parse(JSON.stringify(oldObject))
      const { containers } = object.spec.template.spec
      containers[0].image = signed.tagged
      containers.push(...sidecars.map((image) => ({ name: 'sidecar', image })))
      return send(object, { operation: 'UPDATE', oldObject })
    }
    expect(await apply()).toBe(signed.pinned)
    expect(await apply(signed.pinned)).toBe(`${signed.pinned},${signed.pinned}`)
    expect(await apply(unsigned.pinned)).toMatch(UNSIGNED)
  })

  test('is not added to a debug container that the policy fails', async () => {
    const expression =
      "object.spec.?ephemeralContainers.orValue([]).exists(c, !c.image.contains('@'))"
    const { admit } = await start(world, [
      releases({ matchConditions: [{ name: 'a', expression }] }),
    ])
    const oldObject = (await admit(podWith([signed.pinned]))).object!
    const debug = (image: string) => {
      const spec = { ...Object(oldObject.spec), ephemeralContainers: [{ name: 'debug', image }] }
      return admit(
        { ...oldObject, spec },
        { operation: 'UPDATE', oldObject, subResource: 'ephemeralcontainers' },
      )
    }
    expect((await debug(signed.tagged)).denial).toBeUndefined()
    expect((await debug(unsigned.tagged)).denial).toContain('no signature found')
  })

  test('leaves a debug tag to be denied for good if its signer counts only by the tags', async () => {
    const { admit } = await start(world, [releases(), defaultDeny()])
    const oldObject = (await admit(podWith([signed.tagged]))).object!
    const debug = (image: string) => {
      const spec = { ...Object(oldObject.spec), ephemeralContainers: [{ name: 'debug', image }] }
      return admit(
        { ...oldObject, spec },
        { operation: 'UPDATE', oldObject, subResource: 'ephemeralcontainers' },
      )
    }
    expect((await debug(signed.tagged)).denial).toMatch(/ failed: .*does not have a digest/)
    expect((await debug(signed.pinned)).denial).toBeUndefined()
  })

  test('is added if the policy is for another namespace', async () => {
    const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'lab' } }
    const matchConstraints = { ...releases().spec.matchConstraints, namespaceSelector }
    const send = await open([releases({ matchConstraints }), pinsAll()])
    expect(await send(podWith([unsigned.tagged]))).toBe(unsigned.pinned)
  })

  test('counts for default deny by hand only if the tag points to it', async () => {
    const send = await open([releases(), defaultDeny()])
    expect(await send(podWith([signed.pinned]))).toBe(signed.pinned)
    const other = `${signed.reference}:9.9@${signed.digest}`
    expect(await send(podWith([other]))).toMatch(/^403 .*leave this request out/)
  })
})

describe('a digest still brings an image under an exception that names it', () => {
  test.each([
    ['in its images', { images: [`${unsigned.reference}@${unsigned.digest}`] }],
    ['in its condition', ifAny(`c.image.endsWith('${unsigned.digest}')`)],
  ])('%s', async (_, spec) => {
    const send = await open([signer('shop', 'release'), exception(['shop'], spec)])
    expect(await send(podWith([unsigned.tagged]))).toBe(unsigned.pinned)
    expect(await send(podWith([foreign.tagged]))).toMatch(/^403 /)
  })
})

describe('a digest that would end an exception', () => {
  const condition = ifAny(`c.image == '${unsigned.tagged}'`)
  const exempt = (policies: string[], spec: object = { images: [unsigned.tagged] }) =>
    exception(policies, { ...condition, ...spec })
  const base = signer('shop', 'release')
  const NAMED = /^403 .*exception shop\/let-in matches the image only without its digest/
  const ofDigest = (digest: string) =>
    byName('false', { matchImageReferences: [{ glob: `*@${digest}` }] })

  test.each<[string, object[], Settings?]>([
    ['the exception names the image', [base, exempt(['shop'])]],
    ['the exception skips the policy', [base, exempt(['shop'], {})]],
    ['default deny exempts it too', [base, defaultDeny(), exempt(['shop', 'default-deny'])]],
    ['only the seal is trusted', [base, exempt(['shop'])], { config: SEAL_ONLY }],
    ['default deny is on trial', [base, defaultDeny(AUDIT), exempt(['shop'], {})]],
    ['another digest is blocked', [base, ofDigest(signed.digest), exempt(['shop'])]],
  ])('is not added if %s', async (_, documents, settings) => {
    const send = await open(documents, settings)
    for (const object of [podWith([unsigned.tagged]), deployment(unsigned.tagged)])
      expect(await send(object)).toBe(unsigned.tagged)
  })

  test.each<[string, object[]]>([
    ['default deny', [base, defaultDeny(), exempt(['shop'])]],
    [
      'default deny in another webhook',
      [signer('shop', 'release', OWN_WEBHOOK), defaultDeny(), exempt(['shop'], {})],
    ],
    ['a block list', [base, blockList('other'), exempt(['shop'])]],
  ])('is added if %s needs it, and the denial names the exception', async (_, documents) => {
    expect(await (await open(documents))(podWith([unsigned.tagged]))).toMatch(NAMED)
  })

  const ofVendor = (spec = {}) => signer('vendor', 'other', spec)
  const skipsBesideVendor = exception(['shop'], ifAny(`c.image == '${vendor.tagged}'`))

  test.each<[string, object[], Settings?]>([
    ['both policies share a webhook', [base, ofVendor()]],
    ['each policy has its own webhook', [base, ofVendor(OWN_WEBHOOK)]],
    ['only the seal is trusted', [base, ofVendor()], { config: SEAL_ONLY }],
    ['default deny needs both policies', [base, ofVendor(), defaultDeny()]],
  ])('brings back the skipped policy, which pins its tags, if %s', async (_, more, settings) => {
    const send = await open([...more, skipsBesideVendor], settings)
    expect(await send(podWith([signed.tagged, vendor.tagged]))).toBe(
      `${signed.pinned},${vendor.pinned}`,
    )
    const denial = await send(podWith([unsigned.tagged, vendor.tagged]))
    expect(denial).toMatch(UNSIGNED)
    expect(denial).toMatch(NAMED)
  })

  test('is added if it is blocked', async () => {
    const send = await open([base, ofDigest(unsigned.digest), exempt(['shop'])])
    expect(await send(podWith([unsigned.tagged]))).toMatch(/^403 /)
  })

  test("ends none once the condition follows the denial's advice", async () => {
    const advised = ifAny(`c.image.split('@')[0] == '${unsigned.tagged}'`)
    const send = await open([
      base,
      blockList('other'),
      exempt(['shop'], { images: [unsigned.tagged], ...advised }),
    ])
    expect(await send(podWith([unsigned.tagged]))).toBe(unsigned.pinned)
  })
})

describe('default deny', () => {
  test.each([
    ['alone', []],
    ['beside a block list for every image', [blockList('other')]],
    [
      'beside a signer of every image',
      [shopWith([`${by('release')} > 0`], { matchImageReferences: [] })],
    ],
  ])(
    "admits a template's blank image %s, and evaluates the update that fills it in",
    async (_, more) => {
      const documents = [
        defaultDeny(),
        signer('own', 'release', { matchImageReferences: [{ glob: `${signed.reference}*` }] }),
        ...more,
      ]
      const { admit } = await start(world, documents)
      const { object: oldObject, denial } = await admit(deployment(' '))
      expect(denial).toBeUndefined()
      const fill = (image: string) => {
        const object = JSON.parse(JSON.stringify(oldObject))
        object.spec.template.spec.containers[0].image = image
        return admit(object, { operation: 'UPDATE', oldObject: oldObject! })
      }
      expect((await fill(signed.tagged)).denial).toBeUndefined()
      expect((await fill(unsigned.tagged)).isAdmitted).toBe(false)
    },
  )

  test('names an exception by digest that a tag misses, and admits the image as advised', async () => {
    const byDigest = exception(['default-deny'], {
      images: [`${vendor.reference}@${vendor.digest}`],
    })
    const send = await open([defaultDeny(), byDigest])
    const advice = `exception shop/let-in exempts the image only by its digest: write the image as ${vendor.pinned}`
    for (const object of [podWith([vendor.tagged]), deployment(vendor.tagged)])
      expect(await send(object)).toContain(advice)
    expect(await send(podWith([vendor.pinned]))).toBe(vendor.pinned)
    expect(await send(podWith([unsigned.tagged]))).not.toContain('let-in')
  })
})
