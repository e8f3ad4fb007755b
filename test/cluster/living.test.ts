import { beforeAll, describe, expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { imagesOf, ownedBy, pod, type Workload, workload } from './parts/objects.ts'
import { DENIED, matching, UNSIGNED } from './parts/policies.ts'
import { defineRollouts, ROLLOUT } from './parts/rollouts.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

/** Applies a manifest that names a tag, and expects that doing so again would change nothing and does change nothing. */
async function appliesTwice(kind: Workload, side: 'client' | 'server'): Promise<void> {
  const manifest = workload(kind, images.signed.tag)
  const flags = `--server-side=${side === 'server'} -f -`
  await ns.kubectl(`apply ${flags}`, manifest)
  if (kind !== 'CronJob') await expect.poll(() => ns.list('Pod')).toHaveLength(1)
  await ns.atRest()
  const before = await ns.get(kind)
  expect(await ns.attempt(`diff ${flags}`, manifest)).toMatchObject({ code: 0, stdout: '' })
  await ns.kubectl(`apply ${flags}`, manifest)
  const after = await ns.get(kind)
  expect(imagesOf(after)).toEqual([images.signed.pinned])
  expect(after.metadata.generation).toBe(before.metadata.generation)
}

describeCluster('objects that were admitted', () => {
  beforeAll(defineRollouts)

  describe('under a policy about Pods', () => {
    installed(() => PINNING_WORKLOADS)

    test('a new Deployment rolls out and comes to rest with its ReplicaSet', async () => {
      await ns.kubectl(`create deployment web --replicas=2 --image=${images.signed.tag}`)
      await ns.rollOut()
      await ns.atRest()
      expect(await ns.images('ReplicaSet')).toEqual([images.signed.pinned])
      expect(ns.patched()).toEqual(['CREATE Deployment', 'CREATE Pod'])
    })

    test('nobody is asked about the ReplicaSet of a Deployment, but about its Pods', async () => {
      await ns.create(workload('Deployment', images.signed.tag))
      await expect.poll(() => ns.list('Pod')).toHaveLength(1)
      expect(new Set(ns.calls().map(({ request }) => request?.kind.kind))).toEqual(
        new Set(['Deployment', 'Pod']),
      )
    })

    test('a label on a running Pod changes nothing else, though its tag has moved', async () => {
      const { tag } = await stage.registry.push(ns.name, { key: 'team' })
      const before = await ns.create(pod(tag))
      await ns.runPods()
      await stage.registry.push(ns.name)
      await ns.kubectl('label pod/web tier=front')
      const after = await ns.get('Pod')
      expect(after.spec).toEqual(before.spec)
      expect(after.metadata.annotations).toEqual(before.metadata.annotations)
    })

    testVariants(
      [
        ['Deployment', 'client'],
        ['Deployment', 'server'],
        ['StatefulSet', 'server'],
        ['Job', 'client'],
        ['Pod', 'server'],
      ] as const,
      ([kind]) => kind === 'Deployment',
    )(
      'the unchanged manifest of a %s has no diff and raises no generation, applied by the %s',
      appliesTwice,
    )

    testVariants(['ReplicaSet', 'StatefulSet', 'Deployment'] as const)(
      'the %s of an operator stays as it was written, and its Pods are pinned',
      async (kind) => {
        const manifest = workload(kind, images.signed.tag, ownedBy(await ns.create(ROLLOUT)))
        const flags = '--server-side --field-manager=operator -f -'
        await ns.kubectl(`apply ${flags}`, manifest)
        await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned])
        await ns.kubectl(`apply ${flags}`, manifest)
        expect(ns.patched()).toEqual(['CREATE Pod'])
        await ns.atRest()
        expect(await ns.attempt(`diff ${flags}`, manifest)).toMatchObject({ code: 0, stdout: '' })
        expect((await ns.get(kind)).metadata.generation).toBe(1)
      },
    )
  })

  describe('under a policy about creations alone', FULL_ONLY, () => {
    installed(() => ({
      policies: [stage.policy('signed', { matchConstraints: matching(['pods'], ['CREATE']) })],
      ...PINNING_WORKLOADS,
    }))

    test.each([
      ['Pod', 'client'],
      ['Job', 'server'],
      ['CronJob', 'client'],
      ['Deployment', 'server'],
    ] as const)('a %s keeps its digest when the %s applies its manifest again', appliesTwice)
  })

  describe('under a policy about ReplicaSets alone', FULL_ONLY, () => {
    const spec = {
      matchConstraints: {
        resourceRules: [
          {
            apiGroups: ['apps'],
            apiVersions: ['v1'],
            operations: ['CREATE', 'UPDATE'],
            resources: ['replicasets'],
          },
        ],
      },
      images: [{ name: 'all', expression: 'object.spec.template.spec.containers.map(c, c.image)' }],
      validations: [
        {
          expression: 'images.all.all(i, verifyImageSignatures(i, [attestors.team]) > 0)',
          message: UNSIGNED,
        },
      ],
    }
    installed(() => ({ policies: [stage.policy('signed', spec)], ...PINNING_WORKLOADS }))

    test('that of a Deployment is judged, since its Pods are not, and is never patched', async () => {
      await ns.create(workload('Deployment', images.unsigned.pinned, { name: 'bad' }))
      await ns.create(workload('Deployment', images.signed.pinned))
      await expect.poll(() => ns.events()).toContain(DENIED)
      await expect.poll(() => ns.images('ReplicaSet')).toEqual([images.signed.pinned])
      expect(ns.patched()).toEqual([])
    })
  })

  describe('when they are rolled out again', FULL_ONLY, () => {
    installed(() => PINNING_WORKLOADS)

    test('a tag that has moved is taken up only when somebody names its digest', async () => {
      const first = await stage.registry.push(ns.name, { key: 'team' })
      await ns.kubectl('apply -f -', workload('Deployment', first.tag))
      const second = await stage.registry.push(ns.name, { key: 'team' })
      await ns.kubectl('apply -f -', workload('Deployment', first.tag))
      await ns.kubectl('rollout restart deployment/web')
      expect(await ns.images('Deployment')).toEqual([first.pinned])
      await ns.kubectl('apply -f -', workload('Deployment', second.pinned))
      await ns.rollOut()
      await expect.poll(() => ns.images('Pod')).toEqual([second.pinned])
    })
  })
})
