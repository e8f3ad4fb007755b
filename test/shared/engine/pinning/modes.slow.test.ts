import { describe, expect, test } from 'vitest'
import { callFor, podWith, policyText, requestFor, said } from '#test/fakes/world.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import {
  model,
  moveTag,
  nextNumber,
  policy,
  signed,
  UNSIGNED,
  unsigned,
  useSignedImages,
  VOLUMES,
  workload,
  world,
  write,
} from './setup.ts'

useSignedImages()

const DIGESTS_ONLY = '  validationConfigurations: {mutateDigest: false}'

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
      const isSealed = pin === 'nothing' || onMissing === 'deny'

      test('are verified in one phase, and reinvocation changes nothing', async () => {
        const engine = await engineFor([policy({ extractor: VOLUMES })])
        const sent = workload(kind, signed.tagged, { volumes: { data: model.tagged } })
        const first = await write(engine, sent, null, { pin })
        expect(first).toMatchObject({ spec: sent.spec, said: 'admitted' })
        expect(first.askedByValidate === 0).toBe(isSealed)
        expect((await write(engine, first.stored, null, { pin })).stored).toEqual(first.stored)
        expect((await write(engine, sent, first.stored, { pin })).stored).toEqual(first.stored)
      })

      test.each([
        { name: 'an unsigned one', image: () => unsigned.tagged, says: UNSIGNED },
        {
          name: 'one that cannot be resolved',
          image: () => `${signed.reference}:none`,
          says: 'tag not found, so Countersign could not verify image',
        },
      ])('$name fails', async ({ image, says }) => {
        const sent = workload(kind, image())
        const result = await write(await engineFor([policy()]), sent, null, { pin })
        expect(result.spec).toEqual(sent.spec)
        expect(result.said).toContain(says)
      })

      test('a copied seal does not vouch for a tag that has moved', async () => {
        const engine = await engineFor([policy()])
        const image = await world.push(`shop/api-${nextNumber()}`, ['release'])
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
        // Without a seal, only the deployed policies tell validate that the Pods get a digest.
        expect(alone.said).toContain(isSealed ? 'does not have a digest' : 'admitted')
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
          expect.stringContaining(
            `Policy signed skipped: the ReplicaSet ${ADMISSION_SAYS.noReplicas}`,
          ),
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
