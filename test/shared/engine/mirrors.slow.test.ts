import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { attest, type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { addMirrors } from '#functions/adapters/mirrors.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { createImageReview } from '#shared/engine/image-review.ts'
import { createInstanceState } from '#shared/engine/instance.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { CredentialsPort, FetchPort } from '#shared/ports.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import type { MirrorRule } from '#shared/registry/mirrors/rules.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { FrontEnd, type Habits } from '#test/fakes/front-end.ts'
import { mint } from '#test/fakes/pki.ts'
import { signNotary } from '#test/fakes/publish.ts'
import {
  admit,
  callFor,
  type KeyName,
  NO_KMS,
  type PushedImage,
  podWith,
  policyText,
  requestFor,
  said,
} from '#test/fakes/world.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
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
  validity,
  world,
} from './attestations/setup.ts'

useWorld()

const COUNT = 'verifyImageSignatures(images.containers[0], [attestors.release])'
const SIGNED = only('images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)')
const UNPINNED = { validationConfigurations: { mutateDigest: false, verifyDigest: false } }
const DOWN: InjectedFailure = { kind: 'status', status: 503 }

let first: LocalRegistry
let second: LocalRegistry
let logged: unknown[]

beforeAll(async () => {
  ;[first, second] = await Promise.all([startRegistry(), startRegistry()])
})
afterAll(() => Promise.all([first.close(), second.close()]))
beforeEach(() => {
  logged = []
  for (const { failures } of [first, second]) failures.clear()
})

interface Setting extends Partial<MirrorRule> {
  headStartMs?: number
  /** Takes the first mirror's requests. */
  frontEnd?: FetchPort
  /** Told when the search of one source has ended without a signature. */
  onRejected?: () => void
}

/** Clients with a login for each host, named after it. The origin is `world.registry`. */
function createLive({ headStartMs = 60_000, onRejected, frontEnd, ...rule }: Setting = {}): Live {
  for (const { requests } of [world.registry, first, second]) requests.length = 0
  const now = () => world.clock.now
  const loginAs =
    (username: string): CredentialsPort =>
    async (host) => ({ kind: 'basic', username, password: host })
  const registry = createRegistryClient({
    fetch: (url, init) =>
      (frontEnd && url.startsWith(`${first.url}/`) ? frontEnd : fetch)(url, init),
    now,
    random: () => 0,
    tagTtlMs: 10_000,
    credentials: loginAs('config'),
    credentialsFor: () => loginAs('policy'),
    plainHttpHosts: [world.registry.host, first.host, second.host],
  })
  const verifier = createVerifier({ now, kms: createKmsKeys({ port: NO_KMS, now }) })
  const { verifyImage } = verifier
  verifier.verifyImage = async (located, ...rest) => {
    const verdict = await verifyImage(located, ...rest)
    if (onRejected && verdict.status === 'rejected') {
      await located.resolving
      onRejected()
    }
    return verdict
  }
  const rules = [{ origin: world.registry.host, endpoints: [`${first.host}/cache`], ...rule }]
  return addMirrors({ registry, verifier }, rules, {
    log: (line) => logged.push(line),
    now,
    headStartMs,
  })
}

function createEngine(texts: readonly string[], setting?: Setting) {
  const live = createLive(setting)
  return world.engine(texts, { live: async () => live })
}

async function decide(name: string, options: object = SIGNED, setting?: Setting) {
  const engine = await createEngine([policy(options)], setting)
  return said((await admit(engine, podWith([name]))).validated)
}

/** Puts the image, or under its tag one with another text, into a mirror. */
async function copy(one: PushedImage, to = first, text = one.target.repository) {
  const target = { url: to.url, repository: `cache/${one.target.repository}` }
  return { ...one, target, descriptor: await pushImage(target, { text, tag: '1.0' }) }
}

async function sign(one: PushedImage, by: KeyName = 'release', layout: SignatureLayout = 'tag') {
  await signImage(one.target, one, [world.signers[by]], layout)
  return one
}

/** The results of a policy about Pods for a Deployment under `pin: pods`. */
async function validateTemplate(image: string) {
  const pods = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const spec = { matchConstraints: { resourceRules: [pods] } }
  const engine = await createEngine([policy({ ...SIGNED, spec })])
  const request = requestFor({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'shop' },
    spec: { template: { spec: { containers: [{ name: 'app', image }] } } },
  })
  const { applied } = await engine.validate(request, callFor({ pin: 'pods' }))
  return applied?.().map(({ status }) => status)
}

describe('a mirror that has everything', () => {
  testVariants(['tag', 'dsse', 'oci11'] as const)(
    'is all that is asked for the layout %s, and the Pod keeps its name',
    async (layout) => {
      const one = await sign(await copy(await image()), 'release', layout)
      const spec = { matchImageReferences: [{ glob: `${world.registry.host}/*` }] }
      const engine = await createEngine([policy({ ...SIGNED, spec })])
      const { final, validated } = await admit(engine, podWith([one.tagged]))
      expect([said(validated), world.registry.requests]).toEqual(['admitted', []])
      expect(final.spec).toMatchObject(podWith([one.pinned]).spec as object)
      expect(JSON.stringify(final)).not.toContain(first.host)
    },
  )

  test('serves Notary signatures, counted attestations and image data', async () => {
    const one = await copy(await image())
    await signNotary(one.target, one.descriptor, [mint({ issuer: root, validity }), root])
    await attest(one.target, one, world.signers.release, PROVENANCE)
    const notary = 'verifyImageSignatures(images.containers[0], [attestors.notary]) > 0'
    const data = 'getImageData(images.containers[0]).repository.startsWith("attested/")'
    const options = {
      attestors: [byKey('release'), byNotary(root)],
      ...only(`${VERIFIED} && ${notary} && ${data}`),
    }
    expect([await decide(one.pinned, options), world.registry.requests]).toEqual(['admitted', []])
  })

  test("serves an attestor's signature repository by that repository's name", async () => {
    const one = await image()
    await sign({ ...one, target: { url: first.url, repository: 'cache/signatures' } })
    const source = { repository: `${world.registry.host}/signatures` }
    const attestors = [{ name: 'release', cosign: { ...byKey('release').cosign, source } }]
    expect([await decide(one.pinned, { ...SIGNED, attestors }), world.registry.requests]).toEqual([
      'admitted',
      [],
    ])
  })

  test('is asked once while its verdict is cached', async () => {
    const one = await sign(await copy(await image()))
    const engine = await createEngine([policy(SIGNED)])
    await admit(engine, podWith([one.pinned]))
    const { mutated } = await admit(engine, podWith([one.pinned]))
    expect(mutated.record?.calls).toMatchObject({ registry: 0, cacheHits: 1 })
  })
})

test.each<Partial<Habits>>([
  { filled: 'on the first pull of an image' },
  { referrers: "a cache's own empty list" },
])('a mirror with the habit %j shows its bundle without the origin', async (habits) => {
  const one = await sign(await copy(await image()), 'release', 'dsse')
  const places = { origin: first.url, upstream: first.url, storage: second.url }
  const frontEnd = new FrontEnd(places, { ...habits, login: 'none' }).fetch
  expect(await decide(one.pinned, SIGNED, { frontEnd, askOrigin: false })).toBe('admitted')
})

describe('a mirror that lacks the signature', () => {
  test('does not hold up the origin with its second look', async () => {
    const one = await sign(await image())
    first.failures.add({ kind: 'stall' }, { on: /manifests\/sha256:/ })
    expect(await decide(one.pinned)).toBe('admitted')
  })

  const LACKING: [string, (one: PushedImage) => Promise<unknown>][] = [
    ['no image', async () => undefined],
    ['no signature', (one) => copy(one)],
    ['a stale .sig tag', async (one) => sign(await copy(one), 'other')],
    ['a stale list of referrers', async (one) => sign(await copy(one), 'other', 'dsse')],
  ]

  describeVariants(LACKING)('with %s', (_, prepare) => {
    test("admits by the origin's signature, and logs no failure", async () => {
      const one = await sign(await image())
      await prepare(one)
      expect([await decide(one.tagged), logged]).toEqual(['admitted', []])
    })

    test.each([
      { name: 'is down', failure: DOWN, setting: {} },
      { name: 'hides the image', failure: { ...DOWN, status: 404 }, setting: {} },
      { name: 'may not be asked', failure: DOWN, setting: { askOrigin: false } },
    ])(
      'is inconclusive if the origin $name, also on a second request',
      async ({ failure, setting }) => {
        const one = await sign(await image())
        await prepare(one)
        world.registry.failures.add(failure)
        const spec = { validationConfigurations: { required: false } }
        const engine = await createEngine([policy({ ...only(`${COUNT} == 0`), spec })], setting)
        for (const _ of [1, 2]) {
          const text = said((await admit(engine, podWith([one.pinned]))).validated)
          expect(text).toContain(ADMISSION_SAYS.couldNotVerify)
          expect(text).toContain(`mirror ${first.host}: no `)
          expect(/askOrigin: false.*: no /.test(text)).toBe('askOrigin' in setting)
        }
        expect(world.registry.requests.length === 0).toBe('askOrigin' in setting)
      },
    )
  })

  test('is followed by the next one', async () => {
    const one = await sign(await copy(await image(), second))
    const endpoints = [`${first.host}/cache`, `${second.host}/cache`]
    expect([await decide(one.tagged, SIGNED, { endpoints }), world.registry.requests]).toEqual([
      'admitted',
      [],
    ])
  })

  test("lets the origin's rejection be cached", async () => {
    const one = await copy(await image())
    const engine = await createEngine([policy(SIGNED)])
    await admit(engine, podWith([one.pinned]))
    const { mutated } = await admit(engine, podWith([one.pinned]))
    expect(mutated.record?.calls).toMatchObject({ registry: 0, cacheHits: 1 })
  })

  test("does not show in the origin's rejection", async () => {
    const one = await copy(await image())
    const text = await decide(one.tagged)
    expect(text).toContain(`${one.pinned}: no signature found;`)
    expect(text).not.toContain(first.host)
  })
})

describe('a broken mirror', () => {
  testVariants<[string, InjectedFailure]>(
    [
      ['is down', { kind: 'down' }],
      ['throttles', { kind: 'status', status: 429 }],
      ['refuses the login', { kind: 'status', status: 403 }],
      ['sends a web page', { kind: 'status', status: 200, body: '<html>' }],
      ['sends other content', { kind: 'wrong-bytes' }],
      ['sends endless bodies', { kind: 'endless' }],
      ['hangs', { kind: 'stall' }],
    ],
    oneIn(3),
  )('that %s gives way to the origin, and is logged once', async (_, failure) => {
    // More images than a request has connections.
    const images = await Promise.all(Array.from({ length: 8 }, async () => sign(await image())))
    for (const one of images) await sign(await copy(one))
    first.failures.add(failure)
    const engine = await createEngine(
      [policy(SIGNED)],
      failure.kind === 'stall' ? { headStartMs: 20 } : {},
    )
    const request = new AbortController()
    const pod = podWith(images.map(({ pinned }) => pinned))
    const decision = await engine.validate(requestFor(pod), callFor({ signal: request.signal }))
    request.abort()
    expect(said(decision)).toBe('admitted')
    expect(logged).toMatchObject([{ level: 'warn', event: 'mirror-failed', host: first.host }])
  })
})

describe('a signature that only the mirror has', () => {
  const BLOCKED = {
    ...only(`${COUNT} == 0`),
    spec: { validationConfigurations: { required: false } },
  }

  test.each([
    { name: 'signed images', options: SIGNED, afterwards: /^admitted$/ },
    { name: 'counted attestations', options: only(VERIFIED), afterwards: /^admitted$/ },
    { name: 'blocked images', options: BLOCKED, afterwards: / failed: / },
  ])(
    'is inconclusive for a policy of $name only while the mirror is down',
    async ({ options, afterwards }) => {
      const one = await sign(await copy(await image()))
      await attest(one.target, one, world.signers.release, PROVENANCE)
      const engine = await createEngine([policy(options)])
      const ask = async () => said((await admit(engine, podWith([one.pinned]))).validated)
      first.failures.add(DOWN)
      for (const _ of [1, 2]) expect(await ask()).toContain(`registry ${first.host} is unavailable`)
      first.failures.clear()
      expect(await ask()).toMatch(afterwards)
    },
  )

  test('is waited for after the origin has found none', async () => {
    const one = await sign(await copy(await image()))
    first.failures.add({ kind: 'stall' })
    const request = new AbortController()
    // A search that did not wait for the mirror would have its verdict before the next turn.
    const onRejected = () => void setImmediate(() => request.abort())
    const engine = await createEngine([policy(BLOCKED)], { headStartMs: 0, onRejected })
    const call = callFor({ signal: request.signal })
    const text = said(await engine.validate(requestFor(podWith([one.pinned])), call))
    expect(text).toContain(`mirror ${first.host}: `)
  })
})

describe('a tag that the mirror has at an unsigned digest, and the origin at a signed one', () => {
  async function prepare() {
    const one = await sign(await image())
    await copy(one, first, 'only the cached platforms')
    return one
  }

  test("is pinned to the origin's digest", async () => {
    const one = await prepare()
    const engine = await createEngine([policy(SIGNED)])
    const { final, validated } = await admit(engine, podWith([one.tagged]))
    expect(said(validated)).toBe('admitted')
    expect(final.spec).toMatchObject(podWith([one.pinned]).spec as object)
  })

  test("is the origin's in a template under pin: pods", async () => {
    expect(await validateTemplate((await prepare()).tagged)).toEqual(['pass'])
  })

  test('does not get past a block list', async () => {
    const one = await prepare()
    await pushImage(one.target, { text: 'only the cached platforms' })
    const spec = { validationConfigurations: { required: false } }
    const options = { validations: [{ expression: `${COUNT} == 0`, message: 'blocked' }], spec }
    expect(await decide(one.tagged, options)).toContain('failed: blocked')
  })

  test("is pinned to the origin's digest if the origin still has the mirror's", async () => {
    const one = await prepare()
    await pushImage(one.target, { text: 'only the cached platforms' })
    expect(await decide(one.tagged)).toBe('admitted')
  })

  test('is an error while the origin is down', async () => {
    const one = await prepare()
    world.registry.failures.add(DOWN)
    expect(await decide(one.tagged)).toContain(`registry ${world.registry.host} is unavailable`)
  })

  test("sends a policy's request once", async () => {
    const [one, live] = [await prepare(), createLive()]
    let sent = 0
    const http = { inNamespaces: false, send: async () => ({ count: ++sent }) }
    const text = policy(only(`http.Post("https://a.example", {}).count > 0 && ${COUNT} > 0`))
    const options = { live: async () => live, context: async () => ({ http }) }
    await (await world.engine([text], options)).mutate(requestFor(podWith([one.tagged])), callFor())
    expect(sent).toBe(1)
  })
})

describe('a tag that the mirror has at a signed digest, and the origin at an unsigned one', () => {
  const prepare = async () => sign(await copy(await image(), first, 'older'))

  test('is pinned to the digest that was verified', async () => {
    const one = await prepare()
    const { final, validated } = await admit(
      await createEngine([policy(SIGNED)]),
      podWith([one.tagged]),
    )
    expect(said(validated)).toBe('admitted')
    expect(final.spec).toMatchObject(
      podWith([`${one.tagged}@${one.descriptor.digest}`]).spec as object,
    )
  })

  test("is the mirror's in a template under pin: pods, as in its Pods", async () => {
    const { tagged } = await prepare()
    world.registry.failures.add(DOWN)
    expect(await validateTemplate(tagged)).toEqual(['pass'])
  })

  test.each([
    { name: 'under mutateDigest: false', spec: UNPINNED, call: {} },
    { name: 'in audit mode', spec: {}, call: { pin: 'nothing' } },
  ] as const)(
    "is the origin's $name, also after it was pinned elsewhere",
    async ({ spec, call }) => {
      const one = await prepare()
      const live = createLive()
      const engineFor = (text: string) => world.engine([text], { live: async () => live })
      await admit(await engineFor(policy(SIGNED)), podWith([one.tagged]))
      const engine = await engineFor(policy({ ...SIGNED, spec }))
      const expected = ': no signature found;'
      const { validated } = await admit(engine, podWith([one.tagged]), {
        mutate: call,
        validate: call,
      })
      expect(said(validated)).toContain(expected)
      expect(
        said(await engine.validate(requestFor(podWith([one.tagged])), callFor(call))),
      ).toContain(expected)
    },
  )

  test("is the origin's in an ImageReview", async () => {
    const one = await prepare()
    const live = createLive()
    const instance = createInstanceState({
      policies: await world.load([
        policy({ ...SIGNED, spec: { validationConfigurations: { verifyDigest: false } } }),
      ]),
      live: async () => live,
      outcomes: { onMissing: 'verify', lifetimeMs: 0 },
      now: () => world.clock.now,
    })
    const review = { images: [one.tagged], annotations: {}, namespace: 'shop' }
    expect(said(await createImageReview(instance)(review, 'uid', callFor()))).toContain(
      `${one.tagged}: no signature found;`,
    )
  })

  test('keeps both digests apart in a scan', async () => {
    const one = await prepare()
    const session = deduplicateCalls(createLive()).registry.session(new AbortController().signal)
    const reference = parseReference(one.tagged)
    expect((await session.resolve(reference, 'write')).descriptor.digest).toBe(
      one.descriptor.digest,
    )
    expect((await session.resolve(reference, 'pin')).descriptor.digest).toBe(one.digest)
  })
})

test.each([
  { by: 'tag', askOrigin: true, pinnedAt: 'neither' },
  { by: 'tag', askOrigin: false, pinnedAt: 'neither' },
  { by: 'digest', askOrigin: false, pinnedAt: 'mirror' },
  { by: 'repository', askOrigin: false, pinnedAt: 'neither' },
] as const)(
  'an image that is exempt by $by, under askOrigin: $askOrigin, runs the digest of: $pinnedAt',
  async ({ by, askOrigin, pinnedAt }) => {
    const one = await copy(await image(), first, 'older')
    const digests = { mirror: one.descriptor.digest }
    const name = one.tagged.replace(/:1\.0$/, '')
    const globs = { tag: one.tagged, digest: `${name}@${digests.mirror}`, repository: `${name}*` }
    const exception = JSON.stringify({
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'excused', namespace: 'shop' },
      spec: {
        policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
        images: [globs[by]],
      },
    })
    const engine = await createEngine([policyText(world.keys), exception], { askOrigin })
    const { final, validated } = await admit(engine, podWith([one.tagged]))
    expect(said(validated)).toBe('admitted')
    const runs = pinnedAt === 'neither' ? one.tagged : `${one.tagged}@${digests[pinnedAt]}`
    expect(final.spec).toMatchObject(podWith([runs]).spec as object)
  },
)

describe('an attestation that the origin has superseded', () => {
  async function prepare() {
    const one = await image()
    const mirrored = await copy(one)
    await attest(mirrored.target, mirrored, world.signers.release, PROVENANCE)
    const predicate = { builder: { id: 'withdrawn' } }
    await attest(one.target, one, world.signers.release, { ...PROVENANCE, predicate })
    return one
  }

  test.each([
    { name: 'answers', says: 'built elsewhere' },
    { name: 'is down', failure: DOWN, says: 'could not verify' },
  ])('is not read if the origin $name, even after it was counted', async ({ failure, says }) => {
    const one = await prepare()
    if (failure) world.registry.failures.add(failure)
    const live = createLive()
    const run = async (text: string) =>
      said(
        (await admit(await world.engine([text], { live: async () => live }), podWith([one.pinned])))
          .validated,
      )
    expect(await run(policy(only(VERIFIED)))).toBe('admitted')
    expect(await run(policy())).toContain(says)
  })
})

test.each([
  { name: "the config's", credentials: undefined, user: 'config' },
  { name: "a policy's", credentials: { secrets: ['team'] }, user: 'policy' },
])('with $name login at the origin, each host gets only its own', async ({ credentials, user }) => {
  const one = await sign(await image())
  const challenge = { ...DOWN, status: 401, headers: { 'www-authenticate': 'Basic realm="r"' } }
  for (const { failures } of [world.registry, first]) failures.add(challenge, { times: 1 })
  expect(await decide(one.tagged, { ...SIGNED, spec: { credentials } })).toBe('admitted')
  const loginsAt = ({ requests }: LocalRegistry) => [
    ...new Set(
      requests.flatMap(({ headers }) =>
        headers.authorization ? atob(headers.authorization.slice(6)) : [],
      ),
    ),
  ]
  expect(loginsAt(first)).toEqual([`config:${first.host}`])
  expect(loginsAt(world.registry)).toEqual([`${user}:${world.registry.host}`])
})

test('a mirror resolves the tag that a policy on trial leaves in a template, as it will under Deny', async () => {
  const one = await image()
  await sign(await copy(one))
  const tried = policyText(world.keys, { spec: '  validationActions: [Audit]' })
  const engine = await createEngine([tried.replace(', pods/ephemeralcontainers', '')], {
    askOrigin: false,
  })
  const spec = { template: { spec: { containers: [{ name: 'app', image: one.tagged }] } } }
  const request = requestFor({
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'web', namespace: 'shop' },
    spec,
  })
  const call = callFor({ pin: 'workloads' })
  for (const decision of [
    await engine.mutate(request, call),
    await engine.validate(request, call),
  ]) {
    expect(decision.applied?.().map(({ status }) => status)).toEqual(['pass'])
    expect(decision.patch.filter(({ path }) => path.startsWith('/spec'))).toEqual([])
  }
  expect(world.registry.requests).toEqual([])
})
