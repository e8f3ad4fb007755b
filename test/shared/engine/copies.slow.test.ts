import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import {
  createAttestation,
  envelopeBundle,
  toBundleReferrer,
} from '#cli/emulators/publish/formats.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { pushReferrer } from '#cli/emulators/publish/push.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { addCopies } from '#functions/adapters/copies.ts'
import { addMirrors } from '#functions/adapters/mirrors.ts'
import { utf8 } from '#shared/bytes.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import {
  admit,
  callFor,
  type KeyName,
  NO_KMS,
  type PushedImage,
  podWith,
  requestFor,
  START,
  said,
} from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import {
  byKey,
  byNotary,
  image,
  only,
  PROVENANCE,
  policy,
  root,
  useWorld,
  VERIFIED,
  VULN,
  validity,
  world,
} from './attestations/setup.ts'

useWorld()

const COUNT = 'verifyImageSignatures(images.containers[0], [attestors.release])'
const SIGNED = only(`${COUNT} > 0`)
const DOWN: InjectedFailure = { kind: 'status', status: 503 }
const PAGE: InjectedFailure = {
  kind: 'status',
  status: 404,
  headers: { 'content-type': 'text/html' },
  body: '<html></html>',
}
const [ADMITTED, DENIED, UNKNOWN] = ['admitted', 'it is false', ADMISSION_SAYS.couldNotVerify]

/** The copies are in `world.registry`. */
let origin: LocalRegistry
let mirror: LocalRegistry

beforeAll(async () => {
  ;[origin, mirror] = await Promise.all([startRegistry(), startRegistry()])
})
afterAll(() => Promise.all([origin.close(), mirror.close()]))
beforeEach(() => origin.failures.clear())

/** An engine with a login for each host, named after it. */
function createEngine(options: object, { hasMirror = false, headStartMs = 60_000 } = {}) {
  for (const { requests } of [world.registry, origin]) requests.length = 0
  const now = () => world.clock.now
  const loginAs =
    (username: string): CredentialsPort =>
    async (host) => ({ kind: 'basic', username, password: host })
  const direct = {
    registry: createRegistryClient({
      fetch,
      now,
      random: () => 0,
      credentials: loginAs('config'),
      credentialsFor: () => loginAs('policy'),
      plainHttpHosts: [world.registry.host, origin.host, mirror.host],
    }),
    verifier: createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) }),
  }
  const ports = { log: () => undefined, now, headStartMs }
  const mirrors = [{ origin: origin.host, endpoints: [mirror.host] }]
  const copies = [{ prefix: world.registry.host, origin: `${origin.host}/acme` }]
  const live = addCopies(hasMirror ? addMirrors(direct, mirrors, ports) : direct, copies, ports)
  return world.engine([policy(options)], { live: async () => live })
}

async function decide(name: string, ...setting: Parameters<typeof createEngine>) {
  return said((await admit(await createEngine(...setting), podWith([name]))).validated)
}

/** The image's place at the origin, where nothing has been pushed yet. */
function place(one: PushedImage, { url } = origin): PushedImage {
  return { ...one, target: { url, repository: `acme/${one.target.repository}` } }
}

/** Puts the image, or under its tag one with another text, into the origin. */
async function publish(one: PushedImage, text = one.target.repository): Promise<PushedImage> {
  return { ...place(one), descriptor: await pushImage(place(one).target, { text, tag: '1.0' }) }
}

const sign = (one: PushedImage, by: KeyName = 'release') =>
  signImage(one.target, one, [world.signers[by]], 'tag')

describe.each([{ hasMirror: false }, { hasMirror: true }])('an origin with %j', (setting) => {
  const fail = (registry: LocalRegistry, failure: InjectedFailure = DOWN) =>
    registry.failures.add(failure)

  test.each<[string, (copy: PushedImage) => unknown, string, string]>([
    [
      'the origin alone has the signature',
      async (one) => sign(await publish(one)),
      ADMITTED,
      DENIED,
    ],
    ['the origin has kept only the signature', (one) => sign(place(one)), ADMITTED, DENIED],
    [
      'the copy is signed, and the origin is down',
      (one) => sign(one).then(() => fail(origin)),
      ADMITTED,
      DENIED,
    ],
    [
      'the origin is signed, and the copy is down',
      async (one) => sign(await publish(one)).then(() => fail(world.registry)),
      ADMITTED,
      DENIED,
    ],
    [
      'a stranger has signed the copy too',
      (one) => Promise.all([sign(one, 'other'), sign(place(one))]),
      ADMITTED,
      DENIED,
    ],
    ['neither is signed', publish, DENIED, ADMITTED],
    [
      'another key has signed the original',
      async (one) => sign(await publish(one), 'other'),
      DENIED,
      ADMITTED,
    ],
    [
      'the tag means another image at the origin',
      async (one) => sign(await publish(one, 'next')),
      DENIED,
      ADMITTED,
    ],
    ['the origin lacks the repository', () => undefined, DENIED, ADMITTED],
    ['the origin is down', () => fail(origin), UNKNOWN, UNKNOWN],
    ['a front end answers for the origin', () => fail(origin, PAGE), UNKNOWN, UNKNOWN],
    [
      'the origin refuses the login',
      () => fail(origin, { kind: 'status', status: 403 }),
      UNKNOWN,
      UNKNOWN,
    ],
    [
      'the origin is unsigned, and the copy is down',
      (one) => publish(one).then(() => fail(world.registry)),
      UNKNOWN,
      UNKNOWN,
    ],
  ])("decides a signer's policy and a block list if %s", async (_, prepare, signed, blocked) => {
    const one = await image()
    await prepare(one)
    const blockList = {
      ...only(`${COUNT} == 0`),
      spec: { validationConfigurations: { required: false } },
    }
    expect(await decide(one.pinned, SIGNED, setting)).toContain(signed)
    expect(await decide(one.pinned, blockList, setting)).toContain(blocked)
  })

  test('serves Notary signatures, and shows that there is none', async () => {
    const one = await image()
    const options = { attestors: [{ ...byNotary(root), name: 'release' }], ...SIGNED }
    expect(await decide(one.tagged, options, setting)).toContain(DENIED)
    await signNotary((await publish(one)).target, one.descriptor, [
      mint({ issuer: root, validity }),
      root,
    ])
    expect(await decide(one.tagged, options, setting)).toBe(ADMITTED)
  })
})

test("the origin's mirror answers in its place", async () => {
  const one = await image()
  await sign(place(one, mirror))
  expect([await decide(one.tagged, SIGNED, { hasMirror: true }), origin.requests]).toEqual([
    ADMITTED,
    [],
  ])
})

test('the origin is not called for what the copy can prove', async () => {
  const one = await image()
  await sign(one)
  await attest(one.target, one, world.signers.release, PROVENANCE)
  expect([await decide(one.tagged, only(`${COUNT} > 0 && ${VERIFIED}`)), origin.requests]).toEqual([
    ADMITTED,
    [],
  ])
})

test('the origin is not called for an attestor that names its signature repository', async () => {
  const source = { repository: `${world.registry.host}/signatures` }
  const attestors = [{ name: 'release', cosign: { ...byKey('release').cosign, source } }]
  expect(await decide((await image()).tagged, { ...SIGNED, attestors })).toContain(DENIED)
  expect(origin.requests).toEqual([])
})

test('a tag or digest that only the origin has is not found', async () => {
  const one = await image()
  const next = await publish(one, 'next')
  await sign(next)
  await pushImage(next.target, { text: 'next', tag: '1.0.1' })
  expect(await decide(`${one.tagged}.1`, SIGNED)).toContain('tag not found')
  expect(await decide(`${one.tagged}@${next.descriptor.digest}`, SIGNED)).toContain(
    'digest not found',
  )
})

test('a denial names the origin as the registry that is down', async () => {
  origin.failures.add(DOWN)
  const text = await decide((await image()).tagged, SIGNED)
  expect(text).toContain(`registry ${origin.host} is unavailable`)
  expect(text).toContain('registries.copies')
})

test('a copy that hangs leaves the origin its time', async () => {
  const one = await image()
  await sign(await publish(one))
  world.registry.failures.add({ kind: 'stall' })
  expect(await decide(one.pinned, SIGNED, { headStartMs: 0 })).toBe(ADMITTED)
})

test("the copy's cached rejection decides nothing, and the origin's success is cached for the copy alone", async () => {
  const one = await image()
  await sign(place(one))
  const engine = await createEngine(SIGNED)
  const run = (name = one.pinned) => admit(engine, podWith([name]))
  const repair = origin.failures.add({ kind: 'status', status: 403 })
  expect(said((await run()).validated)).toContain(UNKNOWN)
  repair()
  expect(said((await run()).validated)).toBe(ADMITTED)
  expect((await run()).mutated.record?.calls).toMatchObject({ registry: 0, cacheHits: 1 })
  const original = `${origin.host}/${place(one).target.repository}@${one.digest}`
  expect(said((await run(original)).validated)).toContain('digest not found')
})

test.each([
  ['config', undefined],
  ['policy', { secrets: ['team'] }],
])('each registry gets only its own login of the %s', async (user, credentials) => {
  const one = await image()
  await sign(await publish(one))
  const challenge = { ...DOWN, status: 401, headers: { 'www-authenticate': 'Basic realm="r"' } }
  for (const { failures } of [world.registry, origin]) failures.add(challenge, { times: 1 })
  expect(await decide(one.tagged, { ...SIGNED, spec: { credentials } })).toBe(ADMITTED)
  for (const { requests, host } of [world.registry, origin]) {
    const logins = new Set(requests.flatMap(({ headers }) => headers.authorization ?? []))
    expect([...logins]).toEqual([`Basic ${btoa(`${user}:${host}`)}`])
  }
})

describe('extractPayload', () => {
  const CLEAN = {
    attestations: [{ name: 'slsa', intoto: { type: VULN } }],
    ...only(
      `${VERIFIED} && extractPayload(images.containers[0], attestations.slsa).predicate.isClean`,
    ),
  }

  function scan(one: PushedImage, isClean: boolean, hoursAgo = 1) {
    const metadata = { scanFinishedOn: new Date(START - hoursAgo * 3_600_000).toISOString() }
    return attest(one.target, one, world.signers.release, {
      predicateType: VULN,
      predicate: { isClean, metadata },
      layout: 'tag',
    })
  }

  test.each([
    ["the copy's scan if it is newer", 1, ADMITTED],
    ["the origin's scan if it is newer", 3, DENIED],
    ['neither scan if both are as old', 2, UNKNOWN],
  ])('reads %s, also from the cache', async (_, hoursAgo, says) => {
    const one = await image()
    await scan(one, true, hoursAgo)
    await scan(await publish(one), false, 2)
    const engine = await createEngine(CLEAN)
    for (const name of [one.tagged, one.pinned])
      expect(said((await admit(engine, podWith([name]))).validated)).toContain(says)
  })

  test.each([
    ['the copy', false],
    ['the origin', false],
    ['the origin', true],
  ])('sees a new scan in %s ten seconds after a denial (mirror: %s)', async (side, hasMirror) => {
    const one = await image()
    const original = await publish(one)
    for (const each of [one, original, place(one, mirror)]) await scan(each, false, 2)
    const engine = await createEngine(CLEAN, { hasMirror })
    const ask = async () => said((await admit(engine, podWith([one.pinned]))).validated)
    expect(await ask()).toContain(DENIED)
    await scan(side === 'the copy' ? one : original, true)
    world.clock.now += 10_000
    expect(await ask()).toBe(ADMITTED)
  })

  test.each(['copy', 'origin'])('cannot tell while the %s is down', async (side) => {
    const one = await image()
    for (const each of [one, await publish(one)]) await scan(each, true)
    ;(side === 'copy' ? world.registry : origin).failures.add(DOWN)
    expect(await decide(one.pinned, CLEAN)).toContain(UNKNOWN)
  })

  test('cannot tell if only an unsigned date makes the copy newer', async () => {
    const one = await image()
    await scan(await publish(one), false)
    const old = createAttestation(one, {
      ...PROVENANCE,
      predicateType: VULN,
      predicate: { isClean: true },
    })
    const referrer = toBundleReferrer(
      await envelopeBundle(utf8(JSON.stringify(old)), world.signers.release),
      'dsse',
      VULN,
    )
    const annotations = { 'org.opencontainers.image.created': new Date(START).toISOString() }
    await pushReferrer(one.target, one.descriptor, { ...referrer, annotations })
    expect(await decide(one.pinned, CLEAN)).toContain('only an unsigned annotation')
  })

  test.each([
    ['answers', undefined, ADMITTED],
    ['is down', DOWN, 'failed to get payload'],
  ])(
    'asks for the sealed blob alone in another instance, if the origin %s',
    async (_, failure, says) => {
      const one = await image()
      await scan(await publish(one), true)
      const { final } = await admit(await createEngine(CLEAN), podWith([one.tagged]))
      if (failure) origin.failures.add(failure)
      const other = await createEngine(CLEAN)
      expect(said(await other.validate(requestFor(final), callFor()))).toContain(says)
      expect(JSON.stringify(origin.requests)).not.toContain('/manifests/')
    },
  )
})
