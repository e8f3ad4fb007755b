import { readFile } from 'node:fs/promises'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { FULL_ONLY } from '#test/runner/full.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { imagesOf, outcomesOf, pod, workload } from './parts/objects.ts'
import { DEFAULT_DENY, DENIED, matching } from './parts/policies.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'

const CONTROLLERS = [
  'Deployment',
  'ReplicaSet',
  'StatefulSet',
  'DaemonSet',
  'Job',
  'CronJob',
] as const

describeCluster('verdicts', () => {
  describe('of a policy about Pods', () => {
    installed(() => ({ contact: '#platform-team' }))

    test.each([
      { name: 'under a .sig tag', image: 'signed' },
      { name: 'in a Sigstore bundle', image: 'alsoSigned' },
    ] as const)('a Pod whose signature is $name is admitted and pinned', async ({ image }) => {
      const stored = await ns.create(pod(images[image].tag))
      expect(imagesOf(stored)).toEqual([images[image].pinned])
      expect(outcomesOf(stored)).toEqual({ signed: 'pass' })
    })

    test.each(['tag', 'pinned'] as const)(
      'a Pod with an unsigned image (%s) is denied',
      async (form) => {
        expect(await ns.refusal('create -f -', pod(images.unsigned[form]))).toContain(DENIED)
      },
    )

    test('a Pod whose image somebody else signed is denied', async () => {
      await stage.registry.newKey('stranger')
      const { tag } = await stage.registry.push('foreign', { key: 'stranger' })
      expect(await ns.refuseCreation(pod(tag))).toContain(DENIED)
    })

    test('an init container is judged and pinned', async () => {
      const withInit = (image: string) =>
        pod(images.signed.tag, {}, { initContainers: [{ name: 'init', image }] })
      expect(await ns.refuseCreation(withInit(images.unsigned.tag))).toContain(DENIED)
      await ns.create(withInit(images.alsoSigned.tag))
      expect(await ns.images('Pod')).toEqual([images.signed.pinned, images.alsoSigned.pinned])
    })

    test('kubectl shows which container is denied, and whom to ask', async () => {
      const initContainers = [{ name: 'migrate', image: images.unsigned.tag }]
      const refusal = await ns.refusal(
        'create -f -',
        pod(images.signed.tag, {}, { initContainers }),
      )
      expect(refusal).toContain(
        '; the image is in init container migrate; for help: #platform-team',
      )
    })

    testVariants(CONTROLLERS, (kind) => kind === 'Deployment' || kind === 'CronJob')(
      'a %s is denied unsigned, and signed it gets a pinned Pod',
      async (kind) => {
        expect(await ns.refuseCreation(workload(kind, images.unsigned.tag))).toContain(DENIED)
        expect(imagesOf(await ns.create(workload(kind, images.signed.tag)))).toEqual([
          images.signed.tag,
        ])
        if (kind === 'CronJob') await ns.kubectl('create job now --from=cronjob/web')
        await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned])
      },
    )

    test('a ReplicationController gets a Pod of a signed image only', FULL_ONLY, async () => {
      await ns.create(workload('ReplicationController', images.unsigned.tag, { name: 'bad' }))
      await ns.create(workload('ReplicationController', images.signed.tag))
      await expect.poll(() => ns.events()).toContain(DENIED)
      await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned])
    })

    test('a dry run gives the verdict and the digest, and stores nothing', async () => {
      const line = 'create --dry-run=server -o json -f -'
      expect(await ns.refusal(line, pod(images.unsigned.tag))).toContain(DENIED)
      const { stdout } = await ns.kubectl(line, pod(images.signed.tag))
      expect(imagesOf(JSON.parse(stdout))).toEqual([images.signed.pinned])
      expect(await ns.list('Pod')).toEqual([])
    })

    test('a Pod with generateName is judged like one with a name', FULL_ONLY, async () => {
      const metadata = { generateName: 'web-' }
      expect(await ns.refuseCreation(pod(images.unsigned.tag, metadata))).toContain(DENIED)
      expect(imagesOf(await ns.create(pod(images.signed.tag, metadata)))).toEqual([
        images.signed.pinned,
      ])
    })

    test('each item of a list has its own verdict', FULL_ONLY, async () => {
      const items = [pod(images.unsigned.tag, { name: 'bad' }), pod(images.signed.tag)]
      expect(await ns.refusal('create -f -', { apiVersion: 'v1', kind: 'List', items })).toContain(
        DENIED,
      )
      expect(await ns.images('Pod')).toEqual([images.signed.pinned])
    })

    test(
      'a Deployment is scaled up and down, and deleted with all it owns',
      FULL_ONLY,
      async () => {
        await ns.create(workload('Deployment', images.signed.tag))
        for (const replicas of [3, 1]) {
          await ns.kubectl(`scale deployment/web --replicas=${replicas}`)
          await expect
            .poll(() => ns.images('Pod'))
            .toEqual(Array(replicas).fill(images.signed.pinned))
        }
        await ns.kubectl('delete deployment/web')
        await expect.poll(() => ns.versions()).toEqual([])
      },
    )

    test('a collection of unsigned Pods is deleted, and nobody is asked', FULL_ONLY, async () => {
      await stage.beforeWebhooks(() =>
        Promise.all(['a', 'b'].map((name) => ns.create(pod(images.unsigned.tag, { name })))),
      )
      await ns.kubectl(`delete --raw ${ns.pathOf('Pod')}`)
      expect(await ns.list('Pod')).toEqual([])
      expect(ns.calls()).toEqual([])
    })
  })

  describe('of a policy that is about DELETE too', FULL_ONLY, () => {
    installed(() => ({
      policies: [
        stage.policy('signed', {
          matchConstraints: matching(['pods'], ['CREATE', 'UPDATE', 'DELETE']),
        }),
      ],
    }))

    test.each([
      { name: 'a Pod', line: () => 'delete pod/web' },
      { name: 'a collection', line: () => `delete --raw ${ns.pathOf('Pod')}` },
    ])('only the validate phase is asked when $name is deleted', async ({ line }) => {
      await ns.create(pod(images.signed.tag))
      await ns.kubectl(line())
      const deletions = ns.calls().filter(({ request }) => request?.operation === 'DELETE')
      expect(new Set(deletions.map(({ phase }) => phase))).toEqual(new Set(['validate']))
      expect(await ns.list('Pod')).toEqual([])
    })
  })

  describe('of the policy that ships, with a key of the user', FULL_ONLY, () => {
    const denied = 'Policy signed-images failed: not signed by the release key'

    beforeAll(async () => {
      const policy = parse(
        await readFile(new URL('../../infra/policies/signed-images.yaml', import.meta.url), 'utf8'),
      )
      policy.spec.attestors[0].cosign.key = {
        data: await readFile(`${stage.workspace.folder}/team.pub`, 'utf8'),
      }
      await stage.install({ policies: [policy] })
    })

    test('a Deployment gets in with a signed image only', async () => {
      expect(await ns.refusal(`create deployment bad --image=${images.unsigned.tag}`)).toContain(
        denied,
      )
      await ns.kubectl(`create deployment web --image=${images.signed.tag}`)
      await ns.rollOut()
      expect(await ns.images('Pod')).toEqual([images.signed.pinned])
    })

    test('an ephemeral container is judged and pinned', async () => {
      await ns.create(pod(images.signed.tag))
      expect(
        await ns.refusal(`debug web --profile=general --image=${images.unsigned.tag}`),
      ).toContain(denied)
      await ns.kubectl(`debug web --profile=general --image=${images.alsoSigned.tag}`)
      expect(await ns.images('Pod')).toEqual([images.signed.pinned, images.alsoSigned.pinned])
    })
  })

  describeVariants<[string, object[]]>([
    ['with default deny', [DEFAULT_DENY]],
    ['without default deny', []],
  ])('of a policy about some names, %s', (_, others) => {
    const expression = "object.metadata.?name.orValue('').startsWith('payments')"
    installed(() => ({
      policies: [
        stage.policy('signed', { matchConditions: [{ name: 'payments', expression }] }),
        ...others,
      ],
    }))

    test('a Pod gets the verdict of its generated name, and is pinned', async () => {
      const [covered, other] = [{ generateName: 'payments-5d9c7b-' }, { generateName: 'web-' }]
      const stored = await ns.create(pod(images.signed.tag, covered))
      expect(imagesOf(stored)).toEqual([images.signed.pinned])
      expect(await ns.refuseCreation(pod(images.unsigned.tag, covered))).toMatch(
        /: Policy \S+ failed/,
      )
      const uncovered = pod(images.signed.tag, other)
      if (others.length > 0) {
        expect(await ns.refuseCreation(uncovered)).toContain('Policy default-deny failed')
        return
      }
      const calls = ns.calls().length
      expect(imagesOf(await ns.create(uncovered))).toEqual([images.signed.tag])
      expect(
        ns
          .calls()
          .slice(calls)
          .filter(({ request }) => request?.operation === 'CREATE'),
      ).toEqual([])
    })
  })
})
