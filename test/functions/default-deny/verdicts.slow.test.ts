import { afterAll, beforeEach, describe, expect, test } from 'vitest'
import { withMetadata } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { listImages } from '#shared/tools/pod-images.ts'
import { workload } from '#test/cluster/parts/objects.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, podWith } from '#test/fakes/world.ts'
import { describeVariants, oneIn, testVariants } from '#test/runner/variants.ts'
import {
  AUDIT,
  by,
  connect,
  createDocuments,
  deploy,
  exception,
  PINNING,
  type Settings,
  start,
} from './setup.ts'

const world = await createWorld()
const { host } = world.registry
const { signer, shopWith, blockList, defaultDeny } = createDocuments(world)
const [api, db, unsigned, stranger, miner, foreign, both] = await Promise.all([
  world.push('shop/api', ['release']),
  world.push('vendor/db', ['audit']),
  world.push('shop/unsigned', []),
  world.push('stranger/tool', []),
  world.push('stranger/miner', ['other']),
  world.push('shop/foreign', ['other']),
  world.push('shop/both', ['release', 'other']),
])
const [shop, vendor] = [signer('shop', 'release'), signer('vendor', 'audit')]
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }
const OPERATOR = {
  apiVersion: 'postgresql.cnpg.io/v1',
  kind: 'Cluster',
  name: 'a',
  uid: 'a',
  controller: true,
}
const NO_SIGNER = 'no policy names a signer for image'
const deployment = (image: string): JsonObject =>
  withMetadata(JSON.parse(JSON.stringify(workload('Deployment', image))), { namespace: 'shop' })

useHeldTimers((ms) => ms > 1000)
beforeEach(() => world.reset())
afterAll(() => world.close())

describeVariants([
  ['that pins nothing', {}],
  ['that pins', PINNING],
])('a default-deny policy %s', (_, form) => {
  const deny = defaultDeny(form)

  test.each<[string, Settings]>([
    ['a new project', {}],
    ['a project that pins workloads', { cluster: { pin: 'workloads' } }],
    ['a cluster with the verified list', { cluster: { replacements: {} } }],
    [
      'a cluster with the digest map',
      { cluster: { replacements: { tags: true }, kubernetes: '1.36' } },
    ],
    [
      'a project that trusts only the seal',
      { config: { outcomes: { onMissing: 'deny', key: { secrets: [{ id: 'a', env: 'SEAL' }] } } } },
    ],
  ])('admits what signers have verified, and nothing else, in %s', async (_, settings) => {
    const { admit } = await start(world, [shop, vendor, deny], settings)
    const pod = await admit(podWith([api.tagged, db.tagged]))
    expect([pod.denial, pod.warnings, listImages(pod.object!)]).toEqual([
      undefined,
      [],
      [api.pinned, db.pinned],
    ])
    expect((await admit(deployment(db.tagged))).denial).toBeUndefined()
    const volumes = [{ name: 'data', image: { reference: stranger.tagged } }]
    const mounting = podWith([api.tagged])
    for (const object of [
      podWith([api.tagged, stranger.tagged]),
      podWith([stranger.pinned]),
      deployment(stranger.tagged),
      { ...mounting, spec: { ...Object(mounting.spec), volumes } },
    ])
      expect(await admit(object)).toMatchObject({
        status: { code: 403 },
        denial: expect.stringContaining(`${NO_SIGNER} ${stranger.tagged}:`),
      })
  })

  test('costs a Pod two calls beside 30 signers, and an update of its labels none', async () => {
    const many = Array.from({ length: 29 }, (_, at) => signer(`vendor-${at}`, 'audit'))
    const { admit } = await start(world, [shop, ...many, deny])
    const { calls, object } = await admit(podWith([api.tagged]))
    expect(new Set(calls).size).toBe(2)
    const labelled = withMetadata(object!, { labels: { a: 'b' } })
    const updated = await admit(labelled, { operation: 'UPDATE', oldObject: object! })
    expect([updated.denial, updated.calls]).toEqual([undefined, []])
  })

  test('asks only about the image that kubectl debug adds', async () => {
    const { admit } = await start(world, [shop, deny])
    const oldObject = podWith([stranger.tagged])
    const debug = (image: string) => {
      const spec = { ...Object(oldObject.spec), ephemeralContainers: [{ name: 'debug', image }] }
      return admit(
        { ...oldObject, spec },
        { operation: 'UPDATE', oldObject, subResource: 'ephemeralcontainers' },
      )
    }
    expect((await debug(api.tagged)).denial).toBeUndefined()
    expect((await debug(miner.tagged)).denial).toContain(`${NO_SIGNER} ${miner.tagged}:`)
  })

  test.each([
    ['a new tag', miner.tagged],
    ['the tag that the Pod runs', stranger.tagged],
  ])(
    "denies %s in kubectl debug of an operator's Pod, if a stale webhook also runs a trial",
    async (_, image) => {
      const functions = await deploy(world, [shop, blockList('other', AUDIT), deny])
      const admit = await connect(world, functions, await deploy(world, [shop]))
      const oldObject = withMetadata(podWith([stranger.tagged]), { ownerReferences: [OPERATOR] })
      const spec = { ...Object(oldObject.spec), ephemeralContainers: [{ name: 'debug', image }] }
      const { denial } = await admit(
        { ...oldObject, spec },
        { operation: 'UPDATE', oldObject, subResource: 'ephemeralcontainers' },
      )
      expect(denial).toContain('Policy default-deny failed')
    },
  )

  test('lets a workload that ran before it change its settings', async () => {
    const { admit } = await start(world, [shop, deny])
    const oldObject = deployment(stranger.pinned)
    const object = JSON.parse(JSON.stringify(oldObject))
    object.spec.template.spec.containers[0].args = ['--verbose']
    expect((await admit(object, { operation: 'UPDATE', oldObject })).denial).toBeUndefined()
  })

  const images = { images: [`${host}/shop/*`] }
  const exempt = (policy: string, spec = {}) => exception([policy], spec)
  const byValue = [
    shopWith([`'legacy' in exceptions.allowedValues || ${by('release')} > 0`], {
      validationConfigurations: { required: false },
    }),
    exempt('shop', { allowedValues: ['legacy'] }),
  ]
  const NAME_BOTH = 'and name both policies in its policyRefs'
  test.each<[string, object[], string, string | undefined]>([
    [
      'a blocked signer, with an exception to the block list',
      [shop, blockList('other'), exempt('blocked')],
      miner.tagged,
      NO_SIGNER,
    ],
    [
      'a blocked signer, if the block list only audits',
      [shop, blockList('other', AUDIT)],
      miner.tagged,
      NO_SIGNER,
    ],
    [
      'a signer whose policy only audits',
      [signer('shop', 'release', AUDIT)],
      api.tagged,
      'counts only once it denies: ask the platform team to add Deny',
    ],
    [
      'a signer whose policy has a webhook of its own',
      [signer('shop', 'release', TIMEOUT)],
      api.tagged,
      undefined,
    ],
    [
      "a namespace's own signer",
      [
        {
          ...shop,
          kind: 'NamespacedImageValidatingPolicy',
          metadata: { name: 'shop', namespace: 'shop' },
        },
      ],
      api.tagged,
      NO_SIGNER,
    ],
    [
      'an unsigned image that is exempt from its signer',
      [shop, exempt('shop', images)],
      unsigned.tagged,
      NAME_BOTH,
    ],
    [
      "an unsigned image whose signer's policy is skipped",
      [shop, exempt('shop')],
      unsigned.tagged,
      NAME_BOTH,
    ],
    [
      'an unsigned image that is exempt from both policies',
      [shop, exception(['shop', 'default-deny'], images)],
      unsigned.tagged,
      undefined,
    ],
    [
      'a signed image that is exempt from its signer',
      [shop, exempt('shop', images)],
      api.tagged,
      undefined,
    ],
    [
      "a signed image whose signer's policy is skipped",
      [shop, exempt('shop')],
      api.tagged,
      undefined,
    ],
    ['a signed image that an allowed value lets past its signer', byValue, api.tagged, undefined],
    [
      'an unsigned image that an allowed value lets past its signer',
      byValue,
      unsigned.tagged,
      NAME_BOTH,
    ],
    [
      "a stranger's image with an exception",
      [shop, exempt('default-deny', { images: [stranger.tagged] })],
      stranger.tagged,
      undefined,
    ],
    [
      "a stranger's image with an exception that has expired",
      [shop, exempt('default-deny', { expiresAt: '2026-01-01T00:00:00Z' })],
      stranger.tagged,
      'expired at 2026-01-01',
    ],
    [
      'either of two keys',
      [shopWith([`${by('release', 'other')} > 0`])],
      foreign.tagged,
      undefined,
    ],
    [
      'one of two required signatures, with an exception',
      [shopWith([`${by('release', 'other')} == 2`]), exempt('shop')],
      api.tagged,
      undefined,
    ],
    [
      'a signature that the policy only looks at',
      [shopWith([`${by('other')} >= 0`])],
      foreign.tagged,
      'policy shop does not require a signature',
    ],
    [
      'a signature that is optional in this namespace',
      [
        shopWith([`${by('release')} > 0 || request.namespace == 'shop'`], {
          validationConfigurations: { required: false },
        }),
      ],
      api.tagged,
      'policy shop does not require a signature',
    ],
    [
      'an optional signature beside a required one, with an exception',
      [shopWith([`${by('other')} >= 0`, `${by('release')} > 0`]), exempt('shop')],
      foreign.tagged,
      NAME_BOTH,
    ],
    [
      'a signature that the same policy blocks, with an exception',
      [shopWith([`${by('other')} == 0 && ${by('release')} > 0`]), exempt('shop')],
      foreign.tagged,
      NAME_BOTH,
    ],
    [
      'a known signature beside a blocked one, with an exception to the block list',
      [shop, blockList('other'), exempt('blocked')],
      both.tagged,
      undefined,
    ],
  ])('decides about %s', async (_, documents, image, denial) => {
    const { admit } = await start(world, [...documents, deny])
    for (const object of [podWith([image]), deployment(image)]) {
      const result = await admit(object)
      expect(result.denial).toEqual(denial && expect.stringContaining(denial))
    }
  })

  test("has a signed tag pinned although an exception skips its signer's policy", async () => {
    const { admit } = await start(world, [shop, exempt('shop'), deny])
    expect(listImages((await admit(podWith([api.tagged]))).object!)).toEqual([api.pinned])
  })

  test.each([
    ['its tag', api.tagged, []],
    ['its digest', api.pinned, []],
    ['its digest, with an exception to its signer', api.pinned, [exempt('shop')]],
    [
      'its digest, with an exception for its tag and no signer',
      stranger.pinned,
      [exempt('default-deny', { images: [stranger.tagged] })],
    ],
  ])('cannot tell about an image by %s while the registry is down', async (_, image, more) => {
    const { admit, lines } = await start(world, [shop, deny, ...more])
    world.registry.failures.add({ kind: 'status', status: 503, headers: { 'retry-after': '0' } })
    const { status, denial } = await admit(podWith([image]))
    expect([status.code, denial]).toEqual([503, expect.stringContaining('try again later')])
    expect(lines.at(-1)).toMatchObject({ cause: 'inconclusive' })
  })

  test.each([
    ['a signer that only audits', [signer('shop', 'release', AUDIT)], api, false],
    ['a block list with an exception', [blockList('other'), exempt('blocked')], miner, false],
    ['a signer that denies', [shop], api, true],
    ['a signer that denies and has an exception', [shop, exempt('shop')], api, true],
  ])(
    'counts %s alike for a stale webhook and an ImageReview',
    async (_, documents, { pinned }, isAdmitted) => {
      const functions = await deploy(world, [...documents, deny])
      const stale = await connect(world, functions, await deploy(world, [signer('old', 'release')]))
      expect((await stale(podWith([pinned]))).isAdmitted).toBe(isAdmitted)

      const plain = [...documents, deny].map((each) =>
        each.kind === 'PolicyException'
          ? each
          : { ...each, spec: { ...each.spec, matchConditions: [], images: [] } },
      )
      const reviewing = await start(world, plain, {
        cluster: { imageReview: true },
      })
      expect((await reviewing.admit(podWith([pinned]))).isAdmitted).toBe(isAdmitted)
      const spec = { namespace: 'shop', containers: [{ image: pinned }] }
      const review = { apiVersion: 'imagepolicy.k8s.io/v1alpha1', kind: 'ImageReview', spec }
      const response = await reviewing.post(`/v1/prod/${TOKEN}/image-review`, review)
      expect(JSON.parse(await response.text()).status.allowed).toBe(isAdmitted)
    },
  )

  describe('on trial', () => {
    const tried = defaultDeny({ ...form, ...AUDIT })
    const IGNORE = { failurePolicy: 'Ignore' }

    testVariants<[string, object, object]>(
      [
        ['signers that deny', {}, {}],
        ['signers on trial', AUDIT, AUDIT],
        ['one of each', {}, AUDIT],
        ['a signer with a timeout', {}, TIMEOUT],
        ['a signer on trial that will fail open', AUDIT, { ...AUDIT, ...IGNORE }],
      ],
      oneIn(2),
    )('beside %s, warns of exactly what it will deny', async (_, ofShop, ofVendor) => {
      const signers = (last = {}) => [
        signer('shop', 'release', { ...ofShop, ...last }),
        signer('vendor', 'audit', { ...ofVendor, ...last }),
        blockList('other', last),
        exempt('blocked'),
      ]
      const trial = await start(world, [...signers(), tried])
      const final = await start(world, [...signers({ validationActions: ['Deny'] }), deny])
      for (const { tagged } of [api, db, stranger, miner]) {
        const isDenied = [stranger.tagged, miner.tagged].includes(tagged)
        for (const object of [podWith([tagged]), deployment(tagged)]) {
          const { denial, warnings } = await trial.admit(object)
          expect([denial, warnings.length], tagged).toEqual([undefined, Number(isDenied)])
          expect((await final.admit(object)).denial, tagged).toBe(warnings[0])
        }
      }
    })

    test('reports nothing of the policies that it evaluates for evidence', async () => {
      const { admit, lines } = await start(world, [shop, tried])
      expect((await admit(podWith([unsigned.tagged]))).denial).toMatch(/^Policy shop failed/)
      const reported = lines.flatMap(({ policies = [] }) =>
        JSON.stringify((policies as JsonObject[]).map(({ policy }) => policy)),
      )
      expect(new Set(reported)).toEqual(new Set(['["shop"]', '["default-deny"]']))
    })

    test('has webhooks that fail open, and leaves those of the signers as they are', async () => {
      const listWebhooks = async (documents: object[]) => {
        const { configurations } = (await deploy(world, documents)).generated
        return configurations.flatMap(({ webhooks }) =>
          webhooks.map(({ name, failurePolicy }) => `${name} ${failurePolicy}`),
        )
      }
      const [before, after] = [
        await listWebhooks([shop, vendor]),
        await listWebhooks([shop, vendor, tried]),
      ]
      expect(after.filter((each) => !each.endsWith('Ignore'))).toEqual(before)
      expect(after.length).toBeGreaterThan(before.length)
    })
  })
})

test.each([
  ['counts the containers', 'images.containers.size() == object.spec.containers.size()'],
  ['takes one by its position', "images.containers[1] != ''"],
])('signed images pass beside a signer whose validation also %s', async (_, check) => {
  const expression = `${check} && images.containers.all(i, ${by('release')} > 0)`
  const own = shopWith([], { validations: [{ expression }] })
  const { admit } = await start(world, [own, defaultDeny()])
  expect((await admit(podWith([api.tagged, both.tagged]))).denial).toBeUndefined()
})

test('an image that is exempt from both policies stays as it is written, and costs no request', async () => {
  const { admit } = await start(world, [shop, exception(['shop', 'default-deny']), defaultDeny()])
  const { object } = await admit(podWith([unsigned.tagged, stranger.tagged]))
  expect([listImages(object!), world.registry.requests]).toEqual([
    [unsigned.tagged, stranger.tagged],
    [],
  ])
})

test.each([
  ['a typo in the registry', 'ghrc.io/acme/api:1', 'ghcr.io/acme/*'],
  ['a typo in the path', 'ghcr.io/acne/api:1', 'ghcr.io/acme/*'],
  ['another registry', 'mirror.example.com/acme/api:1', 'ghcr.io/acme/*'],
  ["the vendor's next repository", 'quay.io/vendor/hook:1', 'quay.io/vendor/controller:*'],
  ['another version', 'redis:6', 'docker.io/library/redis:7.*'],
  ['a stranger in the same registry', 'ghcr.io/stranger/tool:1', undefined],
  ['a stranger elsewhere', 'example.com/tool:1', undefined],
])('for %s, the denial names the glob that nearly matches, if any does', async (_, image, glob) => {
  const globs = ['ghcr.io/acme/*', 'quay.io/vendor/controller:*', 'docker.io/library/redis:7.*']
  const known = signer('known', 'release', {
    matchImageReferences: globs.map((glob) => ({ glob })),
  })
  const { denial } = await (await start(world, [known, defaultDeny()])).admit(podWith([image]))
  const hint = glob ? ` (the glob ${glob} of policy known nearly matches)` : ''
  expect(denial).toBe(
    `Policy default-deny failed: ${NO_SIGNER} ${image}${hint}: correct the name, or ask for a policy for the signer or an exception to policy default-deny; the image is in container c0`,
  )
})
