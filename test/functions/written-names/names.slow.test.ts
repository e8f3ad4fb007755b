import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { SEAL_ANNOTATION } from '#shared/seal/annotation.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { podWith } from '#test/fakes/world.ts'
import { by, connect, deploy, exception, type Settings } from '../default-deny/setup.ts'
import { createShop, ifAny, OWN_WEBHOOK } from '../shop.ts'
import {
  BANS_TAG,
  deployment,
  PIN_WORKLOADS,
  rule,
  SEAL_ONLY,
  WANTS_DIGEST,
  WANTS_VERSION,
} from './setup.ts'

const { world, signed, unsigned, foreign, open, signer, shopWith, blockList, defaultDeny } =
  await createShop()
const { host } = world.registry
const [second, vendor] = await Promise.all([
  world.push('shop/second', ['release']),
  world.push('vendor/app', ['other']),
])
const shop = signer('shop', 'release')
const DENIED = /^403 /

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describe('a ValidatingPolicy', () => {
  const send = async (tests: string[], spec?: object, images = [signed.tagged]) =>
    (await open([shop, rule(tests, spec)]))(podWith(images))

  test.each([
    BANS_TAG,
    "!c.image.split('@')[0].endsWith(':1.0')",
    "!c.image.matches('^[^@]+:1.0$')",
    `request.userInfo.username.contains('@admins') || ${BANS_TAG}`,
    `object.metadata.name.contains('@') || ${BANS_TAG}`,
    `request.userInfo.groups.exists(g, g.matches('^ops@.*')) || ${BANS_TAG}`,
    `c.image.contains(':sha256-') || ${BANS_TAG}`,
    `c.image.endsWith('@${unsigned.digest}') || ${BANS_TAG}`,
    "request.object.spec.containers.all(o, !o.image.endsWith(':1.0'))",
  ])('sees the tag in %s', async (test) => {
    expect(await send([test])).toMatch(DENIED)
  })

  test.each([
    WANTS_DIGEST,
    "c.image.contains('@')",
    "c.image.contains('sha256')",
    "c.image.matches('[a-f0-9]{64}$')",
    "c.image.matches('sha(256|512):')",
    "['@' + 'sha256:'].exists(mark, c.image.lowerAscii().contains(mark))",
    "c.image.split('@').size() == 2",
    "c.image.matches('@sha256:[a-f0-9]{64}$')",
    'image(c.image).containsDigest()',
    `c.image == '${signed.pinned}'`,
    `c.image.endsWith('${signed.digest.slice(7)}')`,
    `c.image.contains('${signed.digest.slice(0, 19)}')`,
  ])('sees our digest in %s, and the tag in the validation beside it', async (test) => {
    expect(await send([test, WANTS_VERSION])).toBe(signed.pinned)
  })

  test('sees our digest through a variable that tests for one, and not through another', async () => {
    const variables = [
      { name: 'images', expression: 'object.spec.containers.map(c, c.image)' },
      { name: 'pinned', expression: "variables.images.all(i, i.contains('@'))" },
    ]
    const versions = "variables.images.all(i, i.endsWith(':1.0'))"
    expect(await send(['variables.pinned', versions], { variables })).toBe(signed.pinned)
  })

  test.each(["variables.owner.contains('@')", 'variables.owner.matches(variables.address)'])(
    'sees the tag beside %s, which tests an email address',
    async (test) => {
      const variables = [
        { name: 'owner', expression: "object.metadata.?annotations.owner.orValue('')" },
        { name: 'address', expression: "'^[a-z]+@[a-z.]+$'" },
      ]
      expect(await send([`${test} || ${BANS_TAG}`], { variables })).toMatch(DENIED)
    },
  )

  test('sees our digest if a list has its short form', async () => {
    const policyRefs = [{ kind: 'ValidatingPolicy', name: 'rule' }]
    const list = exception([], { policyRefs, allowedValues: [signed.digest.slice(0, 19)] })
    const listed = rule(['exceptions.allowedValues.exists(start, c.image.contains(start))'])
    expect(await (await open([shop, listed, list]))(podWith([signed.tagged]))).toBe(signed.pinned)
  })

  test('sees a digest that it spells out only on the image that has it', async () => {
    const test = `c.image in ['${signed.pinned}', '${second.tagged}']`
    expect(await send([test], {}, [signed.tagged, second.tagged])).toBe(
      `${signed.pinned},${second.pinned}`,
    )
  })

  test('is not ended by our digest if its condition asks for none', async () => {
    expect(await send(['false'], ifAny("!c.image.contains('@')"))).toMatch(DENIED)
  })

  test.each([
    [signed.tagged, signed.pinned],
    [signed.pinned, signed.pinned],
    [second.pinned, DENIED],
  ])('finds the image in the allowed images of an exception with %s', async (image, expected) => {
    const policyRefs = [{ kind: 'ValidatingPolicy', name: 'rule' }]
    const allowed = exception([], { policyRefs, images: [image] })
    const admit = await open([shop, rule(['c.image in exceptions.allowedImages']), allowed])
    expect(await admit(podWith([signed.tagged]))).toMatch(expected)
  })

  test('sees a digest that was written by hand', async () => {
    expect(await send([WANTS_VERSION], {}, [signed.pinned])).toMatch(DENIED)
  })

  test('sees the tags that two webhooks have pinned', async () => {
    const admit = await open([shop, signer('vendor', 'other', OWN_WEBHOOK), rule([WANTS_VERSION])])
    expect(await admit(podWith([signed.tagged, vendor.tagged]))).toBe(
      `${signed.pinned},${vendor.pinned}`,
    )
  })
})

describe('an image policy', () => {
  const SETTINGS: [string, Settings][] = [
    ['by default', {}],
    ['if workloads are pinned', PIN_WORKLOADS],
    ['if only the seal is trusted', SEAL_ONLY],
  ]

  test.each(SETTINGS)('asks for the signature that a tag needs, %s', async (_, settings) => {
    const policy = shopWith([`${by('release')} > 0`, `!i.endsWith(':1.0') || ${by('other')} > 0`])
    const send = await open([policy], settings)
    for (const object of [podWith([signed.tagged]), deployment(signed.tagged)])
      expect(await send(object)).toMatch(DENIED)
  })

  test.each(SETTINGS)(
    'holds an exception by a condition beside our digest, %s',
    async (_, settings) => {
      const exempt = exception(['blocked'], ifAny(`c.image == '${foreign.tagged}'`))
      const others = signer('shop', 'other')
      const strict = blockList('other', { validations: [{ expression: 'false' }] })
      const send = await open([others, strict, exempt, defaultDeny()], settings)
      expect(await send(podWith([foreign.tagged]))).toBe(foreign.pinned)
    },
  )

  test('verifies a signed template that is exempt only as written, from the seal alone', async () => {
    const exempt = exception(['shop'], ifAny(`c.image == '${signed.tagged}'`))
    const pinning = signer('pins', 'release', { matchImageReferences: [{ glob: `${host}/*` }] })
    const send = await open([shop, pinning, exempt], { ...SEAL_ONLY, ...PIN_WORKLOADS })
    expect(await send(deployment(signed.tagged))).toBe(signed.pinned)
  })

  test('verifies the digest that runs, also under a name that it makes from the written one', async () => {
    const origin = `verifyImageSignatures(i.replace('/unsigned', '/signed'), [attestors.release]) > 0`
    const send = await open([shopWith([origin], { validationConfigurations: { required: false } })])
    expect(await send(podWith([unsigned.tagged]))).toMatch(DENIED)
  })

  test("sees the tag beside a test of the layers' digests", async () => {
    const hasLayer = "image.GetMetadata(i).manifest.layers.exists(l, l.digest == 'sha256:' + '0')"
    const send = await open([
      shopWith([`${by('release')} > 0`, `!i.endsWith(':1.0') || ${hasLayer}`]),
    ])
    expect(await send(podWith([signed.tagged]))).toMatch(/^403 .*index 1/)
  })

  test('sees our digest where it compares the image with what the registry says', async () => {
    const isResolved = 'i.endsWith(image.GetMetadata(i).digest)'
    const send = await open([shopWith([`${by('release')} > 0`, isResolved])])
    expect(await send(podWith([signed.tagged]))).toBe(signed.pinned)
  })

  test('matches a glob about tags without the digest', async () => {
    const glob = `${host}/shop/*:${signed.digest.slice(7, 11)}*`
    const never = signer('old', 'other', { matchImageReferences: [{ glob }] })
    expect(await (await open([shop, never]))(podWith([signed.tagged]))).toBe(signed.pinned)
  })

  test.each([
    [`${unsigned.reference}@sha256:*`, DENIED],
    [`${unsigned.tagged}@*`, DENIED],
    [`${unsigned.reference}@${unsigned.digest}`, unsigned.pinned],
  ])('takes %s for our digest only if that spells it out', async (pattern, expected) => {
    const send = await open([shop, exception(['shop'], { images: [pattern] })])
    expect(await send(podWith([unsigned.tagged]))).toMatch(expected)
    expect(await send(podWith([unsigned.pinned]))).toBe(unsigned.pinned)
  })
})

test.each([
  [`${unsigned.reference}@sha256:*`, DENIED],
  [unsigned.pinned, /^(?!\d{3} )/],
])(
  'a template that keeps its tag has the verdict of its Pods under an exception for %s',
  async (image, expected) => {
    const send = await open([shop, exception(['shop'], { images: [image] })])
    expect(await send(podWith([unsigned.tagged]))).toMatch(expected)
    expect(await send(deployment(unsigned.tagged))).toMatch(expected)
  },
)

describe('if no seal says who has added a digest', () => {
  const answer = async (test: string, send: (admit: Admit) => ReturnType<Admit>, route?: Route) => {
    const deployed = await deploy(world, [shop, rule([test])])
    const post = route
      ? (...call: Parameters<Route>) => deployed.post(call[0], route(...call))
      : deployed.post
    const { isAdmitted, status } = await send(await connect(world, { ...deployed, post }, deployed))
    return isAdmitted ? 'admitted' : status.code
  }
  type Admit = Awaited<ReturnType<typeof connect>>
  type Route = (url: string, body: JsonObject) => JsonObject
  const ROWS = [
    [BANS_TAG, 503],
    [WANTS_VERSION, 503],
    [WANTS_DIGEST, 'admitted'],
    ['false', 403],
  ] as const

  test.each(ROWS)('because validate lacks the key, %s gives %s', async (test, expected) => {
    const withOtherKey: Route = (url, body) =>
      url.includes('/validate/')
        ? JSON.parse(JSON.stringify(body).replace(/"v1\.[\w-]+\./, '"v1.gone.'))
        : body
    expect(await answer(test, (admit) => admit(podWith([signed.tagged])), withOtherKey)).toBe(
      expected,
    )
  })

  test.each(ROWS)('because the digest map has, %s gives %s', async (test, expected) => {
    const annotations = { [MARK_ANNOTATION]: `used ${signed.tagged}` }
    const pod = withMetadata(podWith([signed.pinned]), { annotations })
    expect(await answer(test, (admit) => admit(pod))).toBe(expected)
  })

  test('the seal of an exported Pod does not make its digest ours', async () => {
    const deployed = await deploy(world, [shop, rule([WANTS_VERSION])])
    const admit = await connect(world, deployed, deployed)
    const stored = (await admit(podWith([signed.tagged]))).object!
    expect(objectAt(stored, 'metadata', 'annotations')).toHaveProperty([SEAL_ANNOTATION])
    expect((await admit(withMetadata(stored, { name: 'copy' }))).status.code).toBe(403)
  })
})
