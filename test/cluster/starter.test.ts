// @module-tag full

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { type KubeObject, pod, type Spec, type Workload, workload } from './parts/objects.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

const DENIED = `denied the request: Policy signed-images failed: ${ADMISSION_SAYS.notSignedBy('the key')}`
const OUTAGE = { mutate: 'down', validate: 'down' } as const
const KINDS: Workload[] = [
  'Pod',
  'ReplicationController',
  'Deployment',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'CronJob',
]

/** The policy that `init` writes, for the key of the suite. */
function starter(action: string): object {
  const publicKey = readFileSync(path.join(stage.workspace.folder, 'team.pub'), 'utf8')
  return parse(renderPolicy({ publicKey }).replace('Actions: [Audit]', `Actions: [${action}]`))
}

function podSpecOf({ spec }: { spec: Spec }): Spec {
  const inner = spec.jobTemplate ?? spec.template
  return inner === undefined ? spec : podSpecOf(inner)
}

/** A workload with a signed container that mounts this image. */
function mounting(kind: Workload, reference: string): KubeObject {
  const object = workload(kind, images.signed.tag)
  podSpecOf(object).volumes = [{ name: 'data', image: { reference } }]
  return object
}

describeCluster('the policy of init', () => {
  describe('under Deny', () => {
    installed(() => ({ policies: [starter('Deny')], flags: '--companion', ...PINNING_WORKLOADS }))

    test.each(KINDS)('a %s is refused for an unsigned container or image volume', async (kind) => {
      expect(await ns.refusal('create -f -', workload(kind, images.unsigned.tag))).toContain(DENIED)
      expect(await ns.refusal('create -f -', mounting(kind, images.unsigned.tag))).toContain(DENIED)
      const stored = await ns.create(mounting(kind, images.alsoSigned.tag))
      expect(JSON.stringify(podSpecOf(stored).volumes)).toContain(images.alsoSigned.pinned)
      if (kind !== 'CronJob')
        await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned])
    })

    test('an unsigned init container is refused', async () => {
      const initContainers = [{ name: 'init', image: images.unsigned.tag }]
      const object = pod(images.signed.tag, {}, { initContainers })
      expect(await ns.refusal('create -f -', object)).toContain(DENIED)
    })

    test.each([
      ['Pod', 'debug web --profile=general --image='],
      ['Pod', 'set image pod/web app='],
      ['Deployment', 'set image deployment/web app='],
      ['CronJob', 'set image cronjob/web app='],
    ] as const)('a %s takes only a signed image from `kubectl %s`', async (kind, line) => {
      await ns.create(mounting(kind, images.signed.tag))
      expect(await ns.refusal(`${line}${images.unsigned.tag}`)).toContain(DENIED)
      await ns.kubectl(`${line}${images.alsoSigned.tag}`)
    })

    test('an update cannot swap an image volume for an unsigned one', async () => {
      await ns.kubectl('apply -f -', mounting('Deployment', images.signed.tag))
      const swapped = mounting('Deployment', images.unsigned.tag)
      expect(await ns.refusal('apply -f -', swapped)).toContain(DENIED)
    })

    test('a Deployment is applied twice, rolled out and back, and comes to rest', async () => {
      const deployment = mounting('Deployment', images.signed.tag)
      await ns.kubectl('apply -f -', deployment)
      await ns.rollOut()
      await ns.kubectl('diff -f -', deployment)
      await ns.kubectl('apply -f -', deployment)
      await ns.kubectl(`set image deployment/web app=${images.alsoSigned.tag}`)
      await ns.rollOut()
      await ns.kubectl('rollout undo deployment/web')
      await ns.rollOut()
      await ns.atRest()
      expect(await ns.list('ReplicaSet')).toHaveLength(2)
      expect(await ns.images('Pod')).toEqual([images.signed.pinned])
    })

    test('while the functions are down, only what runs nothing new gets through', async () => {
      const finalizers = ['example.com/hold']
      await stage.beforeWebhooks(async () => {
        for (const kind of ['Pod', 'Deployment', 'CronJob'] as const) {
          await ns.create(workload(kind, images.unsigned.tag, { finalizers }))
        }
        await expect.poll(() => ns.list('Pod')).toHaveLength(2)
      })
      await stage.functions.while(OUTAGE, async () => {
        await ns.kubectl('scale deployment/web --replicas=2')
        await ns.kubectl('patch deployment/web -p {"spec":{"replicas":0}}')
        await expect.poll(() => ns.list('Pod')).toHaveLength(1)
        await ns.kubectl('patch cronjob/web -p {"spec":{"suspend":true}}')
        for (const kind of ['pod', 'deployment', 'cronjob']) {
          const change = `set image ${kind}/web app=${images.signed.tag}`
          expect(await ns.refusal(change)).toContain('failed calling webhook')
          await ns.kubectl(`label ${kind}/web tier=front`)
          await ns.kubectl(`delete ${kind}/web --wait=false`)
          await ns.kubectl(`patch ${kind}/web --type=merge -p {"metadata":{"finalizers":null}}`)
        }
        await expect.poll(() => ns.versions()).toEqual([])
      })
    })

    test('doctor finds the applied webhooks and a signed image in order', async () => {
      const kinds = 'mutatingwebhookconfigurations,validatingwebhookconfigurations'
      stage.workspace.write('applied.json', (await ns.kubectl(`get ${kinds} -o json`)).stdout)
      await stage.project.countersign(
        `doctor --cluster prod-eu --token-file cluster.token --calls 1 --applied applied.json --image ${images.signed.tag}`,
      )
    })
  })

  describe('under Audit', () => {
    installed(() => ({ policies: [starter('Audit')] }))

    test('what Deny would refuse is admitted, and is in the audit log', async () => {
      await ns.create(mounting('CronJob', images.unsigned.tag))
      await expect.poll(() => ns.audited()).toContain(images.unsigned.pinned)
    })
  })
})
