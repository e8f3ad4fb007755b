import { expect, test } from 'vitest'
import { OCI_MANIFEST } from '#cli/emulators/publish/push.ts'
import { createImageReview } from '#shared/engine/image-review.ts'
import { createInstanceState } from '#shared/engine/instance.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { allowTimeout } from '#test/fakes/timers.ts'
import { admit, callFor, NO_KMS, podWith, requestFor, said } from '#test/fakes/world.ts'
import { describeVariants } from '#test/runner/variants.ts'
import { POD_RULE } from '../../policy/documents.ts'
import { attested, image, only, policy, useWorld, VERIFIED, world } from '../attestations/setup.ts'
import {
  asSigner,
  BUILDKIT,
  blocking,
  counting,
  defaultDeny,
  ELSEWHERE,
  type Entry,
  failOn,
  GOOD,
  perPlatform,
  pushIndex,
} from './setup.ts'

useWorld()

const ADMITTED = /^admitted$/
const HINT = 'give policy built the annotation countersign.dev/platforms: each'

describeVariants(['verify', 'deny'] as const)('under onMissing: %s', (onMissing) => {
  const options = { outcomes: { onMissing, lifetimeMs: 120_000 } }
  async function send(text: string, ...images: { pinned: string }[]) {
    const pod = podWith(images.map(({ pinned }) => pinned))
    return (await admit(await world.engine([text], options), pod)).validated
  }

  test.each<[string, Entry[], RegExp, Entry?]>([
    ['every platform is attested', [GOOD, GOOD, BUILDKIT], ADMITTED],
    ['one is not', [GOOD, {}], /failed: no provenance \(platform "linux.arm64"\)/],
    [
      'one has a bad payload',
      [GOOD, ELSEWHERE],
      /failed: built elsewhere \(platform "linux.arm64"/,
    ],
    ['only the index is attested', [{}, {}], /failed: no provenance/, GOOD],
    ['a second image has the same platform', [GOOD, { architecture: 'amd64' }], /amd64" no. 2/],
    ['an entry names no platform', [GOOD, { members: { platform: undefined } }], /no provenance/],
    [
      'an index is listed as an image',
      [{ ...GOOD, isNested: true, members: { mediaType: OCI_MANIFEST } }],
      /failed: .*lists another index/,
    ],
    ['there are too many platforms', Array(33).fill({}), /error: .*at most 32/],
  ])('%s', async (_, entries, expected, own) => {
    expect(said(await send(perPlatform(), await pushIndex(entries, own)))).toMatch(expected)
  })

  test('an image that is no index is its own platform', async () => {
    expect(said(await send(perPlatform(), await attested()))).toBe('admitted')
    expect(said(await send(perPlatform(), await image()))).toContain('failed: no provenance')
  })

  test('each image of a Pod is checked for its own platforms', async () => {
    const others = [await attested(), await pushIndex([GOOD, GOOD])]
    const [good, bad] = [
      await pushIndex([GOOD, GOOD, GOOD]),
      await pushIndex([GOOD, GOOD, ELSEWHERE]),
    ]
    expect(said(await send(perPlatform(), ...others, good))).toBe('admitted')
    const denial = said(await send(perPlatform(), ...others, bad))
    expect(denial).toContain('built elsewhere (platform "linux/s390x")')
    expect([...others, bad].filter(({ tagged }) => denial.includes(tagged))).toEqual([bad])
  })

  test('an image that the policy takes from the object is checked alike', async () => {
    const text = VERIFIED.replace('images.containers', 'object.spec.containers.map(c, c.image)')
    expect(
      said(await send(perPlatform(policy(only(text))), await pushIndex([GOOD, {}]))),
    ).toContain('it is false (platform "linux/arm64")')
  })

  test("getImageData gives each platform's config", async () => {
    const text = `${VERIFIED} && images.containers.all(i, getImageData(i).config.architecture == 'amd64')`
    const denial = await send(perPlatform(policy(only(text))), await pushIndex([GOOD, GOOD]))
    expect(said(denial)).toMatch(onMissing === 'deny' ? 'sealed no result' : 'linux/arm64')
  })

  test('the platforms may have different signers, and a denial blames only the one without any', async () => {
    const signed: Entry[] = [{ signedBy: 'release' }, { signedBy: 'other' }]
    expect(said(await send(perPlatform(counting('> 0')), await pushIndex(signed)))).toBe('admitted')
    const { status } = await send(perPlatform(counting('> 0')), await pushIndex([...signed, {}]))
    expect(new Set(status?.message.match(/linux.\w+/g))).toEqual(new Set(['linux/s390x']))
  })

  test('required wants every platform verified', async () => {
    const half = await pushIndex([{ signedBy: 'release' }, {}])
    expect(said(await send(perPlatform(counting('>= 0')), half))).toContain(
      'failed signature or attestation verification',
    )
  })

  test.each([
    ["a platform's manifest", '$'],
    ["a platform's attestation", '.att'],
  ])('it is an outage if %s cannot be read', async (_, suffix) => {
    const index = await pushIndex([GOOD, GOOD])
    failOn(index.digests[1], suffix)
    expect((await send(perPlatform(), index)).status?.code).toBe(503)
  })

  test('the seal answers for its index, and for no other', async () => {
    const texts = [
      perPlatform(policy(only(VERIFIED)), { 'countersign.dev/signer': 'slsa' }),
      defaultDeny(),
    ]
    const [good, other] = [await pushIndex([GOOD, GOOD]), await pushIndex([GOOD, GOOD])]
    const engine = await world.engine(texts, options)
    const { final } = await admit(engine, podWith([good.tagged]))
    expect((await engine.mutate(requestFor(final), callFor())).patch).toEqual([])
    const offline = await world.engine(texts, {
      ...options,
      live: () => Promise.reject(new Error('offline')),
    })
    expect(said(await offline.validate(requestFor(final), callFor()))).toBe('admitted')
    const swapped = JSON.parse(JSON.stringify(final).replace(good.pinned, other.pinned))
    expect((await offline.validate(requestFor(swapped), callFor())).allowed).toBe(false)
  })

  test.each<[string, () => string, Entry[], boolean]>([
    ['points to attested platforms', policy, [GOOD, GOOD], true],
    ['points to signed platforms', () => counting('> 0'), [{ signedBy: 'other' }], true],
    ['gives no advice that would not help', policy, [GOOD, {}], false],
  ])('the denial of a policy without the annotation %s', async (_, text, entries, isPointed) => {
    const index = await pushIndex(entries)
    const { status } = await send(text(), index)
    expect([status?.code, status?.message.includes(HINT)]).toEqual([403, isPointed])
    expect((await send(perPlatform(text()), index)).allowed).toBe(isPointed)
  })

  test('that denial keeps its status if the platforms cannot be read', async () => {
    const index = await pushIndex([GOOD, GOOD])
    failOn(index.digests[0])
    const { status } = await send(policy(), index)
    expect([status?.code, status?.message.includes(HINT)]).toEqual([403, false])
  })
})

test('a denial waits only a third of its time for platforms that do not answer', async () => {
  const { tagged, digests } = await pushIndex([GOOD, GOOD])
  world.registry.failures.add({ kind: 'stall' }, { on: new RegExp(digests[0]!.slice(7)) })
  allowTimeout(300)
  const engine = await world.engine([policy()])
  const { validated } = await admit(engine, podWith([tagged]), { validate: { timeMs: 900 } })
  expect([validated.status?.code, said(validated).includes(HINT)]).toEqual([403, false])
  world.reset()
  expect(said((await admit(engine, podWith([tagged]))).validated)).toContain(HINT)
})

test('a platform that the registry lacks is named', async () => {
  const { tagged, repository, digests } = await pushIndex([GOOD, GOOD])
  world.registry.repositories.get(repository)?.manifests.delete(digests[1]!)
  const { validated } = await admit(await world.engine([perPlatform()]), podWith([tagged]))
  expect(said(validated)).toMatch(/error: .*linux.arm64/)
})

test('a warm instance asks nothing about an index that it has verified', async () => {
  const [engine, { pinned }] = [await world.engine([perPlatform()]), await pushIndex([GOOD, GOOD])]
  await admit(engine, podWith([pinned]))
  world.registry.requests.length = 0
  expect(said((await admit(engine, podWith([pinned]))).validated)).toBe('admitted')
  expect(world.registry.requests).toEqual([])
})

test("another instance reads each platform's payload from the blob that the seal names", async () => {
  const { tagged } = await pushIndex([GOOD, ELSEWHERE])
  const { final } = await admit(await world.engine([perPlatform()]), podWith([tagged]))
  world.registry.requests.length = 0
  const fresh = await world.engine([perPlatform()])
  expect(said(await fresh.validate(requestFor(final), callFor()))).toContain('linux/arm64')
  expect(world.registry.requests.map(({ url }) => url.split('/').at(-2))).toEqual([
    'blobs',
    'blobs',
  ])
})

test.each<[string, Entry[], RegExp, boolean?]>([
  ['admits an index without a blocked platform', [{}, {}], ADMITTED],
  ['denies one with a blocked platform', [{}, { signedBy: 'other' }], /failed: .*arm64.*forbids/],
  ['denies one without any platform', [], /failed: .*lists no platform/],
  ['cannot tell if a platform does not answer', [{}, {}], /error: /, true],
])('a block list %s', async (_, entries, expected, isDown) => {
  const { tagged, digests } = await pushIndex(entries)
  if (isDown) failOn(digests[1], '.sig')
  const { validated } = await admit(await world.engine([blocking()]), podWith([tagged]))
  expect(said(validated)).toMatch(expected)
})

describeVariants(
  [
    ['the same', ['built', 'default-deny']],
    ['another', ['default-deny']],
  ],
  (_, at) => at === 1,
)('default deny, with the signer in %s webhook,', (_, policies) => {
  test.each<[string, () => string, Entry[], number | undefined]>([
    ['admits an index whose platforms are all attested', asSigner, [GOOD, GOOD], undefined],
    [
      'admits one whose platforms have different signers',
      () => perPlatform(counting('> 0')),
      [{ signedBy: 'release' }, { signedBy: 'other' }],
      undefined,
    ],
    ['denies one with a platform that is not attested', asSigner, [GOOD, {}], 403],
    ['denies one without any platform', asSigner, [BUILDKIT], 403],
    ['takes no attestation that does not name the maker', perPlatform, [GOOD, GOOD], 403],
    ['takes no block list', blocking, [{ signedBy: 'other' }], 403],
    ['cannot tell if a platform does not answer', asSigner, [GOOD, GOOD], 503],
  ])('%s', async (_, text, entries, code) => {
    const { tagged, digests } = await pushIndex(entries)
    if (code === 503) failOn(digests[1])
    const call = { policies }
    const engine = await world.engine([text(), defaultDeny()])
    const { validated } = await admit(engine, podWith([tagged]), { mutate: call, validate: call })
    expect([validated.allowed, validated.status?.code], said(validated)).toEqual([!code, code])
  })
})

test.each<[string, () => string, Entry[], string]>([
  ['admits attested platforms', asSigner, [GOOD, GOOD], 'admitted'],
  ['names the platform that fails', asSigner, [GOOD, ELSEWHERE], 'linux/arm64'],
  ['points to the annotation', policy, [GOOD, GOOD], HINT],
])('an ImageReview %s', async (_, text, entries, expected) => {
  const all = '(images.containers + images.initContainers + images.ephemeralContainers)'
  const policies = await world.load([text().replaceAll('images.containers', all), defaultDeny()])
  const now = () => world.clock.now
  const plainHttpHosts = [world.registry.host]
  const live = async () => ({
    registry: createRegistryClient({
      fetch,
      now,
      credentials: async () => undefined,
      plainHttpHosts,
    }),
    verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
  })
  const outcomes = { onMissing: 'verify', lifetimeMs: 0 } as const
  const decide = createImageReview(createInstanceState({ policies, live, now, outcomes }))
  const review = { images: [(await pushIndex(entries)).pinned], annotations: {}, namespace: 'shop' }
  expect(said(await decide(review, 'uid', callFor()))).toContain(expected)
})

test('the annotation changes the hash of the policy and of each variant', async () => {
  const matchConstraints = { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] }
  const text = policy({
    spec: { matchConstraints, autogen: { podControllers: { controllers: ['deployments'] } } },
  })
  const all = [...(await world.load([text])), ...(await world.load([perPlatform(text)]))]
  expect(all.map(({ isPerPlatform }) => isPerPlatform)).toEqual([undefined, undefined, true, true])
  expect(new Set(all.map(({ hash }) => hash)).size).toBe(4)
})

test.each(['all', '', true])('the value %j does not load', async (value) => {
  const text = perPlatform(policy(), { 'countersign.dev/platforms': value })
  await expect(world.load([text])).rejects.toThrow('countersign.dev/platforms')
})
