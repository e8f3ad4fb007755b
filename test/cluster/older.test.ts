// @module-tag full
import { describe, expect, test } from 'vitest'
import { describeVariants } from '#test/runner/variants.ts'
import { type KubeObject, pod, workload } from './parts/objects.ts'
import { DENIED, UNSIGNED } from './parts/policies.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

/** An object with so many Pods, all made before Countersign was turned on. */
function old(object: KubeObject, pods = 1): Promise<KubeObject> {
  return stage.beforeWebhooks(async () => {
    const stored = await ns.create(object)
    await expect.poll(() => ns.list('Pod')).toHaveLength(pods)
    return stored
  })
}

describeCluster('objects from before the webhooks', () => {
  describeVariants(['Deny', 'Audit', 'Warn'])('under %s', (action) => {
    installed(() => ({
      policies: [stage.policy('signed', { validationActions: [action] })],
      ...PINNING_WORKLOADS,
    }))

    test('a Deployment that names a tag is scaled in its one ReplicaSet', async () => {
      const { tag, pinned } = images.signed
      await old(workload('Deployment', tag))
      await ns.kubectl('scale deployment/web --replicas=2')
      await ns.rollOut()
      await ns.atRest()
      expect(await ns.images('ReplicaSet')).toEqual([tag])
      expect((await ns.images('Pod')).sort()).toEqual([tag, action === 'Deny' ? pinned : tag])
    })

    test('a label on a running Pod does not pin its image', async () => {
      await old(pod(images.signed.tag))
      await ns.runPods()
      await ns.kubectl('label pod/web tier=front')
      expect(await ns.images('Pod')).toEqual([images.signed.tag])
    })

    test.each(['ReplicaSet', 'Deployment'] as const)(
      'an unsigned %s is scaled down',
      async (kind) => {
        await old(workload(kind, images.unsigned.tag, {}, { replicas: 3 }), 3)
        await ns.kubectl(`scale ${kind}/web --replicas=2`)
        await ns.kubectl(`patch ${kind}/web -p {"spec":{"replicas":1}}`)
        await expect.poll(() => ns.images('Pod')).toEqual([images.unsigned.tag])
        expect(ns.patched()).toEqual([])
      },
    )

    test.each(['ReplicaSet', 'Pod', 'Job'] as const)(
      'an unsigned %s is labelled, deleted in the foreground and loses its finalizers',
      async (kind) => {
        const finalizers = ['example.com/hold']
        await old(workload(kind, images.unsigned.tag, { finalizers }))
        await ns.kubectl(`label ${kind}/web tier=front`)
        await ns.kubectl(`delete ${kind}/web --cascade=foreground --wait=false`)
        await expect.poll(async () => (await ns.get(kind)).metadata.finalizers).toEqual(finalizers)
        await ns.kubectl(`patch ${kind}/web --type=merge -p {"metadata":{"finalizers":null}}`)
        await expect.poll(() => ns.versions()).toEqual([])
        expect(ns.patched()).toEqual([])
      },
    )

    test('an unsigned Job is resumed with its template untouched, and its new Pod is judged', async () => {
      const before = await old(workload('Job', images.unsigned.tag, {}, { suspend: true }), 0)
      await ns.kubectl('patch job/web -p {"spec":{"suspend":false}}')
      expect((await ns.get('Job')).spec.template).toEqual(before.spec.template)
      await expect.poll(() => ns.events()).toContain(action === 'Deny' ? DENIED : 'Created pod')
    })

    test('an unsigned Job completes when its Pod has ended', async () => {
      await old(workload('Job', images.unsigned.tag))
      await ns.runPods({ phase: 'Succeeded' })
      await ns.kubectl('wait job/web --for=condition=Complete --timeout=60s')
      expect(ns.patched()).toEqual([])
    })
  })

  describe('under a policy that reads labels', () => {
    const expression =
      "object.metadata.?labels.?tier.orValue('') == '' || images.containers.all(image, verifyImageSignatures(image, [attestors.team]) > 0)"
    installed(() => ({
      policies: [
        stage.policy('signed', {
          validations: [{ expression, message: UNSIGNED }],
          validationConfigurations: { required: false },
        }),
      ],
    }))

    test('a label that puts a Pod in breach is refused', async () => {
      await old(pod(images.unsigned.pinned))
      expect(await ns.refusal('label pod/web tier=front')).toContain(DENIED)
    })

    test('a Pod that was in breach is labelled with a warning and an audit annotation', async () => {
      await old(pod(images.unsigned.pinned, { labels: { tier: 'front' } }))
      expect((await ns.kubectl('label --overwrite pod/web tier=back')).stderr).toContain(UNSIGNED)
      await expect.poll(() => ns.audited()).toContain(UNSIGNED)
    })
  })
})
