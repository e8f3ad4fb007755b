import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { startKms } from '#cli/emulators/kms/server.ts'
import { kmsSigner } from '#cli/emulators/publish/evidence.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { JsonObject } from '#shared/json.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { ENV } from '#test/contract/deploy.ts'
import { pushWithFutureBundle } from '#test/fakes/future-bundle.ts'
import { NOT_ROOT, pushMultiArchImage, pushUsersIndex } from '#test/fakes/multi-arch.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedNamespace, writeAuditProject } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { ownedPod, serveObjects, storedWorkload } from '#test/fakes/workloads.ts'
import { createWorld } from '#test/fakes/world.ts'
import { keyAttestor, POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'

const world = await createWorld()
const kms = await startKms()
const folder = await mkdtemp(path.join(tmpdir(), 'entries-'))
const { host } = world.registry
const key = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias: 'alias/a' })
const signed = await world.push('signed', ['release'])
const second = await world.push('second', ['release'])
const unsigned = await world.push('unsigned', [])
const byKms = await world.push('by-kms', [])
const credentials = { accessKeyId: 'TEST', secretAccessKey: 'test' }
const signer = await kmsSigner({
  keyId: key.id,
  region: kms.region,
  endpoint: kms.url,
  credentials,
})
await signImage(byKms.target, byKms, [signer], 'tag')
const SLSA = 'https://slsa.dev/provenance/v1'
await attest(signed.target, signed, world.signers.release, {
  predicateType: SLSA,
  predicate: { builder: 'ci' },
  layout: 'tag',
})

useHeldTimers((ms) => ms > 1000)
beforeEach(() => {
  world.reset()
  kms.fail(undefined)
  key.state = 'Enabled'
})
afterAll(() => Promise.all([world.close(), kms.close(), rm(folder, { recursive: true })]))

const forAll = (test: string) => ({
  validations: [{ expression: `images.containers.all(i, ${test})` }],
})
const policy = (spec: object = {}, name = 'signed') =>
  policyDocument(
    {
      matchImageReferences: [{ glob: `${host}/*` }],
      attestors: [keyAttestor('release', { data: world.keys.release })],
      ...forAll('verifyImageSignatures(i, [attestors.release]) > 0'),
      ...spec,
    },
    name,
  )
const INIT = renderPolicy({ publicKey: world.keys.release, action: 'Deny' })
const KMS_KEY = keyAttestor('release', { kms: `awskms://${new URL(kms.url).host}/alias/a` })

interface Setup {
  policies?: readonly (object | string)[]
  cluster?: object
  refuse?: (resource: string) => number | undefined
}

async function open(objects: readonly JsonObject[], setup: Setup = {}) {
  const { policies = [policy()], refuse } = setup
  const texts = policies.map((each) => (typeof each === 'string' ? each : JSON.stringify(each)))
  const clusters = [{ name: 'prod', replacements: { validHours: 24 }, ...setup.cluster }]
  const more = { kms: { region: kms.region, endpoints: [kms.url] } }
  const { deployment } = await readDeployment(
    await writeAuditProject(folder, host, texts, clusters, {}, more),
  )
  const cluster = deployment.config.clusters[0]!
  const { lists } = await findVerifiedLists({ deployment, cluster, hash: nodeHash })
  const { signal } = new AbortController()
  const api = serveObjects([storedNamespace('shop'), ...objects], refuse)
  const target = { cluster, connect: async () => new KubeClient(api, signal) }
  const platform = { env: ENV, log: () => undefined, hash: nodeHash, maxBodyBytes: MAX_BODY_BYTES }
  const start = (willAudit = false) =>
    openAudit(deployment, target, { platform, signal, willAudit })
  return { lists, start }
}

/** The verdict on each entry, by its name without the registry and with `@` for a digest. */
async function verify(objects: readonly JsonObject[], setup: Setup = {}) {
  const { lists, start } = await open(objects, setup)
  expect(lists).not.toEqual([])
  const { entries, isComplete } = await start().verifyEntries(lists)
  expect(isComplete).toBe(true)
  return entries.map(({ name, verdict }) => `${verdict.status} ${shorten(name)}`)
}

const shorten = (name: string) => name.replaceAll(`${host}/`, '').replace(/:1\.0|sha256:\w+/g, '')
const statusOf = async (images: readonly string[], setup?: Setup) =>
  (await verify([ownedPod('db', images)], setup)).map((line) => line.split(' ')[0]).join()

describe('an entry', () => {
  test.each([
    ['signed images pass', [signed.pinned, second.pinned], 'pass'],
    ['one unsigned image among them is rejected', [signed.pinned, unsigned.pinned], 'rejected'],
    ['a tag that no policy covers passes', [signed.pinned, 'other.test/proxy:1'], 'pass'],
    ['a Pod without a covered image passes', ['other.test/proxy:1'], 'pass'],
    ['an image that is no reference is rejected', ['other.test/UPPER'], 'rejected'],
    ['an image with a separator gets no entry', ['other.test/a,other.test/b'], ''],
    [
      'a digest that is gone is rejected',
      [`${signed.tagged}@sha256:${'0'.repeat(64)}`],
      'rejected',
    ],
  ])('%s', async (_, images, status) => {
    expect(await statusOf(images)).toBe(status)
  })

  test('a covered tag is rejected without a request, whatever runs and whatever verifyDigest says', async () => {
    const owner = ['example.com/v1', 'Database', 'db'] as const
    const pod = runningPod('db', [[signed.tagged, signed.pinned]], { owner })
    const policies = [policy({ validationConfigurations: { verifyDigest: false } })]
    expect(await verify([pod], { policies })).toEqual(['rejected shop 1=signed 0= 0='])
    expect(world.registry.requests).toEqual([])
  })

  test.each([
    ['linux/arm64', 'pass'],
    ['linux/arm64 root', 'rejected'],
    ['windows/amd64 root', 'rejected'],
  ])("under a rule about an image's config, an index with %s gets %s", async (entry, status) => {
    const target = { url: world.registry.url, repository: 'users' }
    const { pinned } = await pushUsersIndex(target, ['linux/amd64', entry])
    const policies = [
      policy({ ...forAll(NOT_ROOT), validationConfigurations: { required: false } }),
    ]
    expect(await statusOf([pinned], { policies })).toBe(status)
  })

  test("init's policy judges init containers and image volumes", async () => {
    const pod = (name: string, init: string, volume: string) =>
      ownedPod(name, {
        containers: [{ name: 'a', image: signed.pinned }],
        initContainers: [{ name: 'b', image: init }],
        volumes: [{ name: 'c', image: { reference: volume } }],
      })
    const pods = [
      pod('a', second.pinned, second.pinned),
      pod('b', unsigned.pinned, second.pinned),
      pod('c', second.pinned, unsigned.pinned),
    ]
    expect(await verify(pods, { policies: [INIT] })).toEqual([
      'pass shop 1=signed@ 1=second@ 1=second@',
      'rejected shop 1=signed@ 1=unsigned@ 1=second@',
      'rejected shop 1=signed@ 1=second@ 1=unsigned@',
    ])
  })

  const exception = (spec: object) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'let', namespace: 'shop' },
    spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }], ...spec },
  })
  const forDb = [
    { name: 'shop', expression: "request.namespace == 'shop'" },
    { name: 'db', expression: "object.metadata.name in ['db', 'replacement']" },
  ]
  const rules = (more: object) => ({ matchConstraints: { resourceRules: [POD_RULE], ...more } })

  test.each<[string, Setup]>([
    [
      'an exception',
      { policies: [policy(), exception({ matchConditions: forDb, reportResult: 'pass' })] },
    ],
    [
      'an exception for the image',
      { policies: [policy(), exception({ matchConditions: forDb, images: [`${host}/*`] })] },
    ],
    [
      'a false match condition',
      {
        policies: [
          policy({ matchConditions: [{ name: 'a', expression: "request.namespace == 'x'" }] }),
        ],
      },
    ],
    [
      'an excluded name',
      {
        policies: [
          policy(
            rules({
              excludeResourceRules: [{ ...POD_RULE, resourceNames: ['db', 'replacement'] }],
            }),
          ),
        ],
      },
    ],
    [
      'background: false',
      { policies: [policy({ evaluation: { background: { enabled: false } } })] },
    ],
    ['the action Audit', { policies: [policy({ validationActions: ['Audit'] })] }],
    ['failurePolicy: Ignore', { policies: [policy({ failurePolicy: 'Ignore' })] }],
    ['audit mode', { cluster: { mode: 'audit' } }],
  ])('is judged in spite of %s', async (_, setup) => {
    expect(await statusOf([unsigned.pinned], setup)).toBe('rejected')
    expect(await statusOf([signed.pinned], setup)).toBe('pass')
  })

  test('needs the pass of every policy of its webhook', async () => {
    const other = policy({ attestors: [keyAttestor('release', { data: world.keys.other })] }, 'b')
    expect(await statusOf([signed.pinned], { policies: [policy(), other] })).toBe('rejected')
  })

  test.each([
    ['counts where both apply to the same Pods', {}, 'pass'],
    [
      'does not count where a name spares a Pod the other',
      rules({ excludeResourceRules: [{ ...POD_RULE, resourceNames: ['x'] }] }),
      'rejected',
    ],
  ])("another policy's evidence for required %s", async (_, spec, status) => {
    const policies = [policy(spec), policy(forAll("i.contains('/')"), 'relies')]
    expect(await statusOf([signed.pinned], { policies })).toBe(status)
  })

  test('a verdict that reads the namespace holds for that namespace only', async () => {
    const policies = [
      policy(
        forAll("verifyImageSignatures(i, [attestors.release]) > 0 && request.namespace == 'shop'"),
      ),
    ]
    const pods = ['shop', 'tools'].map((namespace) =>
      ownedPod('db', [signed.pinned], { namespace }),
    )
    expect(await verify(pods, { policies })).toEqual([
      'pass shop 1=signed@ 0= 0=',
      'rejected tools 1=signed@ 0= 0=',
    ])
  })
})

describe('the candidates', () => {
  const app = { name: 'c0', image: signed.pinned }
  const injected = { containers: [{ name: 'proxy', image: unsigned.pinned }, app] }
  const elsewhere = signed.pinned.replace(host, 'other.test')
  const beside = (mutating: { spec: object }, spec: object = {}) => ({
    policies: [
      policy(),
      { ...mutating, spec: { ...mutating.spec, failurePolicy: 'Ignore', ...spec } },
    ],
  })
  const ofWeb = { owner: ['apps/v1', 'ReplicaSet', 'web'] } as const

  test.each<[string, JsonObject[], string[], Setup?]>([
    [
      'a CronJob between runs is one',
      [storedWorkload('CronJob', 'a', [signed.pinned])],
      ['pass shop 1=signed@ 0= 0='],
    ],
    ['a Pod without a controller is none', [runningPod('a', [[signed.pinned, '']])], []],
    ['a mirror Pod is none', [ownedPod('a', [signed.pinned], { owner: ['v1', 'Node', 'n'] })], []],
    [
      'a Pod that the webhooks leave out is none',
      [ownedPod('a', [signed.pinned], { namespace: 'kube-system' })],
      [],
    ],
    [
      'a Pod under break-glass is one, and has to pass',
      [
        storedNamespace('open', { 'countersign.dev/break-glass': 'true' }),
        ownedPod('a', [unsigned.pinned], { namespace: 'open' }),
      ],
      ['rejected open 1=unsigned@ 0= 0='],
    ],
    [
      'a new template gets the sidecar of the running Pods, in its place',
      [storedWorkload('ReplicaSet', 'web', [second.pinned]), ownedPod('a', injected, ofWeb)],
      [
        'rejected shop 2=unsigned@,second@ 0= 0=',
        'pass shop 1=second@ 0= 0=',
        'rejected shop 2=unsigned@,signed@ 0= 0=',
      ],
    ],
    [
      'a template counts as a MutatingPolicy leaves it, and not as it arrives if that fails open',
      [storedWorkload('Deployment', 'web', [elsewhere])],
      ['pass shop 1=signed@ 0= 0=', 'rejected shop 1=other.test/signed@ 0= 0='],
      beside(rewriting('other.test', host)),
    ],
    [
      'that also holds if only Pods with another label are rewritten',
      [ownedPod('db', [elsewhere])],
      ['rejected shop 1=other.test/signed@ 0= 0='],
      beside(rewriting('other.test', host), {
        matchConditions: [{ name: 'a', expression: "object.metadata.name == 'x'" }],
      }),
    ],
    [
      'an image that such a policy leaves alone is listed',
      [ownedPod('db', [signed.pinned, 'mesh.test/proxy:1'])],
      ['pass shop 2=signed@,mesh.test/proxy:1 0= 0='],
      beside(rewriting('other.test', host)),
    ],
    [
      'if the policy cannot be tried, only verified images are listed',
      [ownedPod('a', [signed.pinned]), ownedPod('b', [elsewhere])],
      ['pass shop 1=signed@ 0= 0=', 'rejected shop 1=other.test/signed@ 0= 0='],
      beside(rewriting('other.test', "' + object.metadata.annotations.registry + '")),
    ],
  ])('%s', async (_, objects, expected, setup) => {
    expect(await verify(objects, setup)).toEqual(expected)
  })

  test.each([
    ['cronjobs', 403],
    ['pods', 403],
  ])(
    'without the list of %s, stored entries can be revoked and not renewed',
    async (resource, status) => {
      const refuse = (each: string) => (each === resource ? status : undefined)
      const { lists, start } = await open([], { refuse })
      const stored = [
        `shop 1=${signed.pinned} 0= 0=`,
        `shop 1=${unsigned.pinned} 0= 0=`,
        'shop 2=a 0= 0=',
      ]
      const found = await start().verifyEntries(
        lists,
        stored.map((name) => ({ hash: lists[0]!.hash, name })),
      )
      expect(found).toMatchObject({
        isComplete: false,
        gaps: [expect.stringContaining('not listed')],
        entries: ['pass', 'rejected', 'rejected'].map((status, at) => ({
          name: stored[at],
          verdict: { status },
          isUnused: true,
        })),
      })
    },
  )
})

describe('an error', () => {
  const failRegistry = (status: number, on?: RegExp) => () =>
    world.registry.failures.add(
      { kind: 'status', status, headers: { 'retry-after': '0' } },
      on && { on },
    )
  const withKms = { policies: [policy({ attestors: [KMS_KEY] })] }
  const withPayload = {
    policies: [
      policy({
        attestations: [{ name: 'slsa', intoto: { type: SLSA } }],
        ...forAll(
          "verifyAttestationSignatures(i, attestations.slsa, [attestors.release]) > 0 && extractPayload(i, attestations.slsa).predicate.builder == 'ci'",
        ),
      }),
    ],
  }
  const blockList = {
    policies: [
      policy({
        ...forAll('verifyImageSignatures(i, [attestors.release]) == 0'),
        validationConfigurations: { required: false },
      }),
    ],
  }
  const relying = { policies: [policy(), policy(forAll("i.contains('/')"), 'relies')] }

  test.each<[string, () => unknown, string, Setup, string]>([
    ['a registry that answers 503', failRegistry(503), signed.pinned, {}, 'unavailable'],
    ['a registry that answers 429', failRegistry(429), signed.pinned, {}, 'unavailable'],
    ['a registry that withholds the image', failRegistry(412), signed.pinned, {}, 'rejected'],
    [
      'a withheld image under a block list',
      failRegistry(451),
      unsigned.pinned,
      blockList,
      'rejected',
    ],
    ['a registry that refuses the login', failRegistry(403), signed.pinned, {}, 'rejected'],
    [
      'a key service that is down',
      () => kms.fail({ kind: 'down' }),
      byKms.pinned,
      withKms,
      'unavailable',
    ],
    [
      'a disabled key',
      () => Object.assign(key, { state: 'Disabled' }),
      byKms.pinned,
      withKms,
      'rejected',
    ],
    [
      'a key that is being deleted',
      () => Object.assign(key, { state: 'PendingDeletion' }),
      byKms.pinned,
      withKms,
      'rejected',
    ],
    [
      'an outage under a policy that reads a payload',
      failRegistry(503),
      signed.pinned,
      withPayload,
      'unavailable',
    ],
    ['an outage under a block list', failRegistry(503), unsigned.pinned, blockList, 'unavailable'],
    [
      "an outage that hides another policy's evidence",
      failRegistry(503),
      signed.pinned,
      relying,
      'unavailable',
    ],
  ])('%s counts at the next run', async (_, fail, image, setup, status) => {
    const { lists, start } = await open([ownedPod('db', [image])], setup)
    const run = async () =>
      (await start().verifyEntries(lists)).entries.map(({ verdict }) => verdict)
    expect(await run()).toEqual([{ status: 'pass' }])
    fail()
    expect(await run()).toMatchObject([{ status }])
  })

  test.each([
    {
      name: 'an unsupported signature',
      push: () => pushWithFutureBundle(world, 'future'),
      advice: /a signature is not supported[,;] .*sign the image again/,
    },
    {
      name: 'an image that its registry withholds',
      push: async () => {
        failRegistry(412)()
        return signed
      },
      advice: /refuses the image[,;] .*use another image/,
    },
  ])('for $name keeps no entry, and the audit says what to do', async ({ push, advice }) => {
    const { lists, start } = await open([ownedPod('db', [(await push()).pinned])], {})
    const { entries } = await start().verifyEntries(lists)
    expect(entries.map(({ verdict }) => verdict)).toEqual([
      { status: 'rejected', policy: 'signed', message: expect.any(String) },
    ])
    expect(JSON.stringify(await start().audit())).toMatch(advice)
  })

  test.each([
    ['hides no missing signature of another image', unsigned, 'rejected'],
    ['keeps the entry if the other image passes', second, 'unavailable'],
  ])("one repository's outage %s", async (_, other, status) => {
    failRegistry(503, /\/signed\//)()
    expect(await statusOf([signed.pinned, other.pinned], { policies: [INIT] })).toBe(status)
  })
})

test('a refresh and an audit together list once, and ask the registry what the audit does', async () => {
  // An earlier test's request can arrive late, so only requests for these images are counted.
  const good = await world.push('counted/good', ['release'])
  const web = await world.push('counted/web', ['release'])
  const bad = await world.push('counted/bad', [])
  world.reset()
  const listed: string[] = []
  const objects = [
    ownedPod('db', [good.pinned, bad.pinned]),
    storedWorkload('Deployment', 'web', [web.pinned]),
    storedWorkload('CronJob', 'nightly', [good.tagged]),
  ]
  const refuse = (resource: string) => void listed.push(resource)
  const { lists, start } = await open(objects, { policies: [INIT], refuse })
  const take = () => [
    listed.splice(0).sort(),
    world.registry.requests.splice(0).filter(({ url }) => /\/counted\/.*\.sig$/.test(url)).length,
  ]
  const { clusters } = await start().audit()
  const alone = take()
  const both = start(true)
  expect((await both.verifyEntries(lists)).entries).toHaveLength(3)
  expect((await both.audit()).clusters).toEqual(clusters)
  expect(take()).toEqual(alone)
  expect(alone[1]).toBeGreaterThanOrEqual(3)
})

test.each([
  ['all its platforms are signed', ['amd64', 'arm64'], false, 'pass'],
  ['one is not', ['amd64'], false, 'rejected'],
  ['one does not answer', ['amd64'], true, 'unavailable'],
  ['one does not answer, and the other is not signed', [], true, 'rejected'],
] as const)(
  'an index under a policy for each platform, if %s',
  async (text, names, isDown, status) => {
    const target = { url: world.registry.url, repository: 'index' }
    const { index, platforms } = await pushMultiArchImage(target, { text })
    const reference = `${host}/index`
    for (const name of names)
      await signImage(
        target,
        { descriptor: platforms[name], reference },
        [world.signers.release],
        'tag',
      )
    const on = new RegExp(`${platforms.arm64.digest.slice(7)}.sig`)
    if (isDown) world.registry.failures.add({ kind: 'status', status: 503 }, { on })
    const metadata = { name: 'signed', annotations: { 'countersign.dev/platforms': 'each' } }
    const policies = [{ ...policy(), metadata }]
    expect(await statusOf([`${reference}@${index.digest}`], { policies })).toBe(status)
  },
)
