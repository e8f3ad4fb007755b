import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import {
  callFor,
  createWorld,
  type PushedImage,
  patched,
  podWith,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'

let world: World
let signed: PushedImage
let model: PushedImage
let unsigned: PushedImage
let pushes = 0

beforeAll(async () => {
  world = await createWorld()
  signed = await world.push('shop/signed', ['release'])
  model = await world.push('shop/model', ['release'])
  unsigned = await world.push('shop/unsigned', [])
})
afterAll(() => world.close())
beforeEach(() => world.reset())

const UNSIGNED = 'every image must be signed'
const DIGESTS_ONLY = '  validationConfigurations: {mutateDigest: false}'
const VOLUMES = 'object.spec.?volumes.orValue([]).filter(v, has(v.image)).map(v, v.image.reference)'

/** A policy about Pods and, by autogen, their controllers, unless it names another resource. */
function policy({
  name = 'signed',
  spec = '',
  group = '',
  resource = 'pods',
  extractor = '',
} = {}) {
  const list = extractor ? 'images.?containers.orValue([]) + images.own' : 'images.containers'
  return policyText(world.keys, {
    name,
    spec: extractor ? `${spec}\n  images: [{name: own, expression: "${extractor}"}]` : spec,
    validations: `    - {expression: "(${list}).all(i, verifyImageSignatures(i, [attestors.release]) > 0)", message: ${UNSIGNED}}`,
  }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [${resource}]}`,
  )
}

function exception(spec: object, of = 'signed'): string {
  return JSON.stringify({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: of, namespace: 'shop' },
    spec: { policyRefs: [{ name: of, kind: 'ImageValidatingPolicy' }], ...spec },
  })
}

const API_VERSIONS = { Pod: 'v1', Deployment: 'apps/v1', ReplicaSet: 'apps/v1', Job: 'batch/v1' }
const metadata = { name: 'web', namespace: 'shop' }

function workload(
  kind: keyof typeof API_VERSIONS,
  image: string,
  { volumes, ...more }: { volumes?: Record<string, string>; replicas?: number } = {},
): JsonObject {
  const spec = {
    containers: [{ name: 'app', image }],
    ...(volumes && {
      volumes: Object.entries(volumes).map(([name, reference]) => ({ name, image: { reference } })),
    }),
  }
  const own = kind === 'Pod' ? spec : { template: { spec }, ...more }
  return { apiVersion: API_VERSIONS[kind], kind, metadata, spec: own }
}

/** Takes an object through both phases, with one webhook for each list of policy names. */
async function write(
  engine: Engine,
  sent: JsonObject,
  oldObject: JsonObject | null = null,
  { webhooks = [[]], ...call }: Partial<EngineCall> & { webhooks?: string[][] } = {},
) {
  const operation = oldObject === null ? 'CREATE' : 'UPDATE'
  const calls = webhooks.map((policies) => callFor({ ...call, policies }))
  let stored = sent
  const warnings: string[] = []
  for (const each of calls) {
    const mutated = await engine.mutate(requestFor(stored, { operation, oldObject }), each)
    stored = patched(stored, mutated)
    warnings.push(...mutated.warnings)
  }
  const before = world.registry.requests.length
  const validated = await Promise.all(
    calls.map((each) => engine.validate(requestFor(stored, { operation, oldObject }), each)),
  )
  return {
    stored,
    spec: stored.spec,
    said: [...new Set(validated.map(said))].join(' | '),
    warnings: [...warnings, ...validated.flatMap((each) => each.warnings)],
    askedByValidate: world.registry.requests.length - before,
  }
}

/** Pushes another image under the tag, and returns its digest. */
async function moveTag({ target }: PushedImage): Promise<string> {
  return (await pushImage(target, { text: `build ${pushes++}`, tag: '1.0' })).digest
}

describe('an image volume', () => {
  test.each(['Pod', 'Deployment'] as const)('of a %s is pinned like a container', async (kind) => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const volumes = (a: string, b: string) => ({ volumes: { a, b } })
    const sent = workload(kind, signed.tagged, volumes(model.tagged, signed.tagged))
    expect(await write(engine, sent)).toMatchObject({
      spec: workload(kind, signed.pinned, volumes(model.pinned, signed.pinned)).spec,
      said: 'admitted',
      askedByValidate: 0,
    })
  })

  test.each([
    { name: 'is not signed', image: () => unsigned.tagged, says: UNSIGNED },
    {
      name: 'cannot be resolved',
      image: () => `${model.reference}:none`,
      says: 'failed to resolve',
    },
  ])('that $name is denied', async ({ image, says }) => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const sent = workload('Pod', signed.tagged, { volumes: { a: image() } })
    expect((await write(engine, sent)).said).toContain(says)
  })

  test('gets its stored digest back, wherever it now stands in the list', async () => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const moving = await world.push('shop/moving-volume', ['release'])
    const first = workload('Deployment', signed.tagged, { volumes: { data: moving.tagged } })
    const { stored } = await write(engine, first)
    await moveTag(moving)
    const volumes = (added: string, data: string) => ({ volumes: { added, data } })
    const second = workload('Deployment', signed.tagged, volumes(model.tagged, moving.tagged))
    expect(await write(engine, second, stored)).toMatchObject({
      spec: workload('Deployment', signed.pinned, volumes(model.pinned, moving.pinned)).spec,
      said: 'admitted',
    })
  })

  test('from before the webhooks keeps its tag when a container gets the same image', async () => {
    const engine = await world.engine([policy({ extractor: VOLUMES })])
    const volumes = { data: model.tagged }
    const old = workload('Pod', signed.pinned, { volumes })
    const { spec } = await write(engine, workload('Pod', model.tagged, { volumes }), old)
    expect(spec).toEqual(workload('Pod', model.pinned, { volumes }).spec)
  })

  test('is left alone by a policy that does not list it', async () => {
    const volumes = { data: signed.tagged }
    const sent = workload('Pod', signed.tagged, { volumes })
    const { spec } = await write(await world.engine([policy()]), sent)
    expect(spec).toEqual(workload('Pod', signed.pinned, { volumes }).spec)
  })
})

describe("an extractor's image", () => {
  const widget = (spec: JsonObject) => ({
    apiVersion: 'example.test/v1',
    kind: 'Widget',
    metadata,
    spec,
  })
  const engineFor = (extractor: string) =>
    world.engine([policy({ group: 'example.test', resource: 'widgets', extractor })])

  test.each([
    {
      name: 'a field, and not in another with the same text',
      extractor: '[object.spec.image]',
      spec: (image: string) => ({ image, note: signed.tagged }),
    },
    {
      name: 'a list of strings, however often',
      extractor: 'object.spec.images.distinct()',
      spec: (image: string) => ({ images: [image, image] }),
    },
    {
      name: 'a map whose keys need escaping',
      extractor: 'object.spec.steps.map(key, object.spec.steps[key])',
      spec: (image: string) => ({ steps: { 'a/b~c': image } }),
    },
    {
      name: 'the items that a filter selects',
      extractor: "request.object.spec.params.filter(p, p.name == 'image').map(p, p.value)",
      spec: (value: string) => ({
        params: [
          { name: 'title', value: signed.tagged },
          { name: 'image', value },
        ],
      }),
    },
    {
      name: 'the name of an item',
      extractor: 'object.spec.images.map(each, each.name)',
      spec: (name: string) => ({ images: [{ name }] }),
    },
  ])('is pinned in $name, and applying it again changes nothing', async ({ extractor, spec }) => {
    const engine = await engineFor(extractor)
    const first = await write(engine, widget(spec(signed.tagged)))
    expect(first).toMatchObject({ spec: spec(signed.pinned), said: 'admitted' })
    world.registry.failures.add({ kind: 'down' })
    const again = await write(engine, widget(spec(signed.tagged)), first.stored)
    expect(again).toMatchObject({ stored: first.stored, said: 'admitted' })
  })

  test.each([
    {
      name: 'is made of two fields',
      extractor: "[object.spec.repository + ':' + object.spec.tag]",
      spec: () => ({ repository: signed.reference, tag: '1.0', note: signed.tagged }),
    },
    {
      name: 'would lose its digest in the extractor',
      extractor: "[object.spec.image.split('@')[0]]",
      spec: () => ({ image: signed.tagged }),
    },
    {
      name: 'would no longer be found with a digest',
      extractor: "object.spec.images.filter(image, image.endsWith(':1.0'))",
      spec: () => ({ images: [signed.tagged] }),
    },
    {
      name: 'is the value of a label',
      extractor: '[object.spec.labels.image]',
      spec: () => ({ labels: { image: signed.tagged } }),
    },
  ])('that $name is left as written, and has no digest', async ({ extractor, spec }) => {
    const result = await write(await engineFor(extractor), widget(spec()))
    expect(result.spec).toEqual(spec())
    expect(result.said).toContain(`image ${signed.tagged} does not have a digest`)
  })
})

describe('a tag that an exception names', () => {
  test('stays in a template, whose Pods start after it was pushed again', async () => {
    const vendor = await world.push('vendor/db', [])
    const engine = await world.engine([policy(), exception({ images: [vendor.tagged] })])
    const sent = workload('Deployment', vendor.tagged)
    expect(await write(engine, sent)).toMatchObject({ spec: sent.spec, said: 'admitted' })
    const digest = await moveTag(vendor)
    expect(await write(engine, workload('Pod', vendor.tagged))).toMatchObject({
      spec: workload('Pod', `${vendor.tagged}@${digest}`).spec,
      said: 'admitted',
    })
    expect((await write(engine, workload('Pod', vendor.pinned))).said).toContain(UNSIGNED)
  })

  const byTag = (of?: string) => exception({ images: [signed.tagged] }, of)
  const elsewhere = `  matchConditions: [{name: ns, expression: "request.namespace == 'other'"}]`

  test.each([
    { name: 'every policy exempts it', texts: () => [policy(), byTag()], isPinned: false },
    {
      name: 'another policy is skipped by an exception',
      texts: () => [policy(), byTag(), policy({ name: 'second' }), exception({}, 'second')],
      isPinned: false,
    },
    {
      name: 'another policy is about other namespaces',
      texts: () => [policy(), byTag(), policy({ name: 'second', spec: elsewhere })],
      isPinned: false,
    },
    {
      name: 'another policy does not exempt it',
      texts: () => [policy(), byTag(), policy({ name: 'second' })],
      isPinned: true,
    },
    {
      name: 'the exception has expired',
      texts: () => [
        policy(),
        exception({ images: [signed.tagged], expiresAt: '2020-01-01T00:00:00Z' }),
      ],
      isPinned: true,
    },
    {
      name: 'the exception names its digest',
      texts: () => [policy(), exception({ images: [signed.pinned] })],
      isPinned: true,
    },
  ])('where $name, is pinned: $isPinned, also over an old pin', async ({ texts, isPinned }) => {
    const engine = await world.engine(texts())
    const sent = workload('Deployment', signed.tagged)
    const { spec } = workload('Deployment', isPinned ? signed.pinned : signed.tagged)
    for (const old of [null, workload('Deployment', signed.pinned)]) {
      expect(await write(engine, sent, old)).toMatchObject({ spec, said: 'admitted' })
    }
  })

  test.each([
    { name: 'in a Pod', kind: 'Pod', text: byTag },
    { name: 'in a Job, whose template cannot change', kind: 'Job', text: byTag },
    { name: 'if the whole policy is skipped', kind: 'Deployment', text: () => exception({}) },
  ] as const)('keeps its old pin $name', async ({ kind, text }) => {
    const old = workload(kind, signed.pinned)
    const engine = await world.engine([policy(), text()])
    expect((await write(engine, workload(kind, signed.tagged), old)).stored).toEqual(old)
  })
})

describe('a digest that is written back', () => {
  async function reapply(image: PushedImage, engine?: Engine, call?: Partial<EngineCall>) {
    const old = workload('Deployment', image.pinned)
    const sent = workload('Deployment', image.tagged)
    world.registry.requests.length = 0
    const result = await write(engine ?? (await world.engine([policy()])), sent, old, call)
    expect(result).toMatchObject({ stored: old, said: 'admitted' })
    return result.warnings
  }

  test('costs one call and no warning while its tag stands', async () => {
    expect(await reapply(signed)).toEqual([])
    expect(world.registry.requests.map(({ method }) => method)).toEqual(['HEAD'])
  })

  test.each([
    { tag: 'moved', digest: 'there', says: /has moved.*append @sha256:/ },
    { tag: 'moved', digest: 'gone', says: /no longer in the registry.*append @sha256:/ },
    { tag: 'moved', digest: 'not answered', says: /has moved/ },
    { tag: 'gone', digest: 'gone', says: /no longer in the registry.*set another image/ },
    { tag: 'gone', digest: 'there', says: /^$/ },
  ])('warns rightly if the tag is $tag and the digest $digest', async ({ tag, digest, says }) => {
    const image = await world.push(`shop/api-${pushes++}`, ['release'])
    const repository = world.registry.repositories.get(image.target.repository)!
    const current = tag === 'moved' ? await moveTag(image) : ''
    if (tag === 'gone') repository.tags.delete('1.0')
    if (digest === 'gone') repository.manifests.delete(image.digest)
    if (digest === 'not answered') world.registry.failures.add({ kind: 'down' }, { on: /sha256:/ })
    const warning = (await reapply(image)).join()
    expect(warning).toMatch(says)
    expect(warning).toContain(current)
  })

  test.each([
    { kind: 'down' },
    { kind: 'stall' },
    { kind: 'status', status: 503 },
    { kind: 'status', status: 429 },
  ] as const)('asks a registry once that fails with %j, and cuts nothing off', async (error) => {
    const engine = await world.engine([policy()], { now: Date.now })
    const mend = world.registry.failures.add(error)
    expect(await reapply(signed, engine)).toEqual([])
    expect(world.registry.requests).toHaveLength(1)
    mend()
    expect((await write(engine, workload('Pod', signed.tagged))).said).toBe('admitted')
  })

  test.each(['pods', 'nothing'] as const)('is written back with pin: %s too', async (pin) => {
    expect(await reapply(signed, undefined, { pin })).toEqual([])
  })
})

describe.each(['verify', 'deny'] as const)(
  'tags that are left as written (onMissing: %s)',
  (onMissing) => {
    const engineFor = (texts: string[]) =>
      world.engine(texts, { outcomes: { onMissing, lifetimeMs: 120_000 } })

    describe.each([
      { pin: 'pods', kind: 'Deployment' },
      { pin: 'nothing', kind: 'Deployment' },
      { pin: 'nothing', kind: 'Pod' },
    ] as const)('in a $kind with pin: $pin', ({ pin, kind }) => {
      test('are judged by the digest in the seal, and reinvocation changes nothing', async () => {
        const engine = await engineFor([policy({ extractor: VOLUMES })])
        const sent = workload(kind, signed.tagged, { volumes: { data: model.tagged } })
        const first = await write(engine, sent, null, { pin })
        expect(first).toMatchObject({ spec: sent.spec, said: 'admitted', askedByValidate: 0 })
        expect((await write(engine, first.stored, null, { pin })).stored).toEqual(first.stored)
        expect((await write(engine, sent, first.stored, { pin })).stored).toEqual(first.stored)
      })

      test.each([
        { name: 'an unsigned one', image: () => unsigned.tagged, says: UNSIGNED },
        {
          name: 'one that cannot be resolved',
          image: () => `${signed.reference}:none`,
          says: 'failed to resolve',
        },
      ])('$name fails', async ({ image, says }) => {
        const sent = workload(kind, image())
        const result = await write(await engineFor([policy()]), sent, null, { pin })
        expect(result.spec).toEqual(sent.spec)
        expect(result.said).toContain(says)
      })

      test('a copied seal does not vouch for a tag that has moved', async () => {
        const engine = await engineFor([policy()])
        const image = await world.push(`shop/api-${pushes++}`, ['release'])
        const { stored } = await write(engine, workload(kind, image.tagged), null, { pin })
        await moveTag(image)
        expect((await write(engine, stored, null, { pin })).said).toContain(UNSIGNED)
      })

      test("count as pinned for another webhook's policy that only demands digests", async () => {
        const engine = await engineFor([policy(), policy({ name: 'digests', spec: DIGESTS_ONLY })])
        const sent = workload(kind, signed.tagged)
        const webhooks = [['signed'], ['digests']]
        expect(await write(engine, sent, null, { pin, webhooks })).toMatchObject({
          spec: sent.spec,
          said: 'admitted',
        })
        const alone = await write(engine, sent, null, { pin, webhooks: [['digests']] })
        expect(alone.said).toContain('does not have a digest')
      })
    })

    test.each([
      { name: 'a Pod', kind: 'Pod', text: () => policy() },
      {
        name: 'a template whose Pods the policy does not match',
        kind: 'Deployment',
        text: () => policy({ group: 'apps', resource: 'deployments' }),
      },
      {
        name: 'a template whose Pods the policy may trust',
        kind: 'Deployment',
        text: () =>
          policy({
            spec: `  matchConditions: [{name: people, expression: "!request.userInfo.username.startsWith('system:')"}]`,
          }),
      },
    ] as const)('with pin: pods, $name is pinned', async ({ kind, text }) => {
      const result = await write(await engineFor([text()]), workload(kind, signed.tagged), null, {
        pin: 'pods',
      })
      expect(result).toMatchObject({ spec: workload(kind, signed.pinned).spec, said: 'admitted' })
    })

    test('with pin: pods, an image that the policy finds in the template alone is pinned', async () => {
      const extractor = "object.kind == 'Pod' ? [] : [object.status.image]"
      const sent = { ...workload('Deployment', signed.pinned), status: { image: model.tagged } }
      const { stored } = await write(await engineFor([policy({ extractor })]), sent, null, {
        pin: 'pods',
      })
      expect(stored.status).toEqual({ image: model.pinned })
    })

    test('with pin: pods, a policy that demands digests and sees no Pods is not satisfied', async () => {
      const digests = policy({
        name: 'digests',
        group: 'apps',
        resource: 'deployments',
        spec: DIGESTS_ONLY,
      })
      const engine = await engineFor([policy(), digests])
      const result = await write(engine, workload('Deployment', signed.tagged), null, {
        pin: 'pods',
      })
      expect(result.said).toBe(
        `Policy digests failed: image ${signed.tagged} does not have a digest`,
      )
    })
  },
)

describe.each([
  { pin: 'pods', kind: 'Deployment' },
  { pin: 'nothing', kind: 'Pod' },
] as const)('without a seal, a tag in a $kind with pin: $pin', ({ pin, kind }) => {
  const never = `  matchConditions: [{name: ns, expression: "request.namespace == 'other'"}]`

  test.each([
    { name: 'pins it', spec: '', isDown: false, says: 'admitted' },
    { name: 'skips it', spec: never, isDown: false, says: 'does not have a digest' },
    { name: 'cannot resolve it', spec: '', isDown: true, says: 'does not have a digest' },
  ])("is judged as in enforcement if another webhook's policy $name", async (row) => {
    const texts = [policy({ spec: row.spec }), policy({ name: 'digests', spec: DIGESTS_ONLY })]
    const engine = await world.engine(texts)
    if (row.isDown) world.registry.failures.add({ kind: 'down' })
    const request = requestFor(workload(kind, signed.tagged))
    const call = callFor({ pin, policies: ['digests'] })
    expect(said(await engine.validate(request, call))).toContain(row.says)
  })
})

test.each([
  { name: 'a signed tag passes', image: () => signed.tagged, isDown: false, says: 'admitted' },
  { name: 'an unsigned one fails', image: () => unsigned.tagged, isDown: false, says: UNSIGNED },
  { name: 'an outage is named', image: () => signed.tagged, isDown: true, says: 'is unavailable' },
])(
  'without a seal, validate resolves what was left as written: $name',
  async ({ image, isDown, says }) => {
    const engine = await world.engine([policy()])
    if (isDown) world.registry.failures.add({ kind: 'down' })
    const request = requestFor(workload('Deployment', image()))
    expect(said(await engine.validate(request, callFor({ pin: 'pods' })))).toContain(says)
  },
)

describe('a ReplicaSet', () => {
  test.each(['verify', 'deny'] as const)(
    'without replicas is admitted as it is, with a warning (onMissing: %s)',
    async (onMissing) => {
      const engine = await world.engine([policy()], {
        outcomes: { onMissing, lifetimeMs: 120_000 },
      })
      const sent = workload('ReplicaSet', `${signed.reference}:expired`, { replicas: 0 })
      expect(await write(engine, sent)).toMatchObject({
        stored: sent,
        said: 'admitted',
        warnings: [
          expect.stringContaining('Policy signed skipped: the ReplicaSet has no replicas'),
        ],
      })
      expect(world.registry.requests).toEqual([])
    },
  )

  test.each([
    { name: 'with replicas', kind: 'ReplicaSet', more: { replicas: 1 }, text: () => policy() },
    { name: 'that does not say how many', kind: 'ReplicaSet', more: {}, text: () => policy() },
    {
      name: 'is the only such kind: a Deployment',
      kind: 'Deployment',
      more: { replicas: 0 },
      text: () => policy(),
    },
    {
      name: 'whose Pods the policy does not match',
      kind: 'ReplicaSet',
      more: { replicas: 0 },
      text: () => policy({ group: 'apps', resource: 'replicasets' }),
    },
  ] as const)('$name is judged', async ({ kind, more, text }) => {
    const sent = workload(kind, unsigned.tagged, more)
    expect((await write(await world.engine([text()]), sent)).said).toContain(UNSIGNED)
  })
})

test('during a key rotation, a tag that is left as written is explained like a pinned one', async () => {
  const text = policyText(world.keys, { attestors: ['release', 'other'] })
  const sent = podWith([signed.tagged, unsigned.tagged])
  const { said: denial } = await write(await world.engine([text]), sent, null, { pin: 'nothing' })
  expect(denial).toContain(unsigned.pinned)
  expect(denial).not.toContain(signed.reference)
})
