import { describe, expect, test } from 'vitest'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { applying, rewriting, tracing } from '#test/fakes/pod-mutations.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { imagesOf, outcomesOf, pod, workload } from './parts/objects.ts'
import { DENIED } from './parts/policies.ts'
import type { Setup } from './parts/project.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'

const ORIGIN = 'origin.invalid'
const IMAGE = `${ORIGIN}/signed:1`
const CONFIGURATION =
  '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations/mutate.countersign.dev'
const SYNC = 'countersign sync --cluster prod-eu --token-file cluster.token'
const secret = applying(
  'secret',
  "Object{spec: Object.spec{imagePullSecrets: [Object.spec.imagePullSecrets{name: 'cache'}]}}",
  { evaluation: { useServerSideApply: true } },
)
const TRACING = [
  tracing('a'),
  tracing('c', { failurePolicy: 'Ignore' }),
  tracing('e', { reinvocationPolicy: 'IfNeeded' }),
]
const rewrite = () => rewriting(ORIGIN, stage.registry.host)
const setUp = (policies: object[], cluster: object = {}): Setup => ({
  policies: [stage.policy('signed'), rewrite(), secret, ...policies],
  staleWebhooks: 'evaluate',
  cluster: { context: 'test', ...cluster },
})

async function getTrail(): Promise<string | undefined> {
  return (await ns.create(pod(IMAGE, { generateName: 'web-' }))).metadata.labels?.trail
}

async function deploy(setup: Setup): Promise<void> {
  stage.project.write(setup)
  await stage.project.deploy()
}

async function sync(): Promise<void> {
  const { code, stdout, stderr } = await stage.project.shell(SYNC)
  expect(code, stdout + stderr).toBe(0)
}

async function readStatus() {
  const { stdout } = await stage.project.shell('countersign status -o json')
  return (JSON.parse(stdout) as StatusReport).clusters[0]!
}

describeCluster('objects under MutatingPolicies', () => {
  describe('that rewrite the registry', () => {
    installed(() => setUp([]))

    test('a Pod is verified, pinned and stored under the new name', async () => {
      const stored = await ns.create(pod(IMAGE))
      expect(imagesOf(stored)).toEqual([images.signed.pinned])
      expect(outcomesOf(stored)).toEqual({ signed: 'pass' })
      expect(stored.spec.imagePullSecrets).toEqual([{ name: 'cache' }])
      expect(
        await ns.refusal('create -f -', pod(`${ORIGIN}/unsigned:1`, { name: 'bad' })),
      ).toContain(DENIED)
    })

    test.each(['client', 'server'])(
      'applying again on the %s side changes nothing, although the tag has moved',
      async (side) => {
        const { pinned } = await stage.registry.push(side, { key: 'team' })
        const kinds = ['Pod', 'Job', 'Deployment'] as const
        const list = {
          apiVersion: 'v1',
          kind: 'List',
          items: kinds.map((kind) => workload(kind, `${ORIGIN}/${side}:1`)),
        }
        const apply = async () => {
          await ns.kubectl(`apply --server-side=${side === 'server'} -f -`, list)
          await expect.poll(() => ns.images('Pod')).toEqual([pinned, pinned, pinned])
          const stored = await Promise.all(kinds.map((kind) => ns.get(kind)))
          return stored.map(({ spec, metadata }) => [spec, metadata.generation])
        }
        const before = await apply()
        await stage.registry.push(side)
        expect(await apply()).toEqual(before)
      },
    )

    test('status and doctor name a later webhook that rewrites images, and no other', async () => {
      const other = await stage.namespace()
      await stage.neighbours.mutatePods(other.name, () => [
        { op: 'add', path: '/metadata/labels', value: { a: 'b' } },
      ])
      const value = 'mirror.invalid/app:1'
      await stage.neighbours.mutatePods(ns.name, () => [
        { op: 'replace', path: '/spec/containers/0/image', value },
      ])
      const named =
        /the webhook neighbour-\S+ of \S+ is called after .* to mirror.invalid\/app:1 in a dry run/
      expect(await readStatus()).toMatchObject({
        status: 'protected',
        problems: expect.arrayContaining([
          expect.objectContaining({ type: 'later-webhook', message: expect.stringMatching(named) }),
        ]),
      })
      const { stdout } = await stage.project.shell('countersign doctor --cluster prod-eu --calls 1')
      expect(stdout.match(/other webhooks .*/g)).toEqual([expect.stringMatching(named)])
    })
  })

  describe('that change their own result again', () => {
    installed(() => setUp(TRACING))

    test('each runs once and by name, and only IfNeeded runs again', async () => {
      expect(await getTrail()).toBe('acee')
    })

    test('every kind of workload comes to rest', async () => {
      const kinds = [
        'Deployment',
        'ReplicaSet',
        'ReplicationController',
        'StatefulSet',
        'DaemonSet',
        'Job',
        'CronJob',
      ] as const
      for (const kind of kinds)
        await stage.plane.api(
          'POST',
          ns.pathOf(kind),
          workload(kind, IMAGE, { name: kind.toLowerCase() }),
        )
      await ns.kubectl('create job now --from=cronjob/cronjob')
      const listOwners = async () =>
        new Set((await ns.list('Pod')).map(({ metadata }) => metadata.generateName)).size
      await expect.poll(listOwners).toBe(kinds.length)
      await ns.runPods()
      await ns.atRest()
      expect(new Set(await ns.images('Pod'))).toEqual(new Set([images.signed.pinned]))
      expect(await ns.list('ReplicaSet')).toHaveLength(2)
    })

    test('older objects are labelled, scaled and lose their finalizers, and nothing restarts', async () => {
      const kinds = ['Pod', 'Job', 'Deployment'] as const
      await stage.beforeWebhooks(async () => {
        for (const kind of kinds)
          await stage.plane.api(
            'POST',
            ns.pathOf(kind),
            workload(kind, IMAGE, { finalizers: ['example.com/hold'] }),
          )
        await expect.poll(() => ns.list('Pod')).toHaveLength(3)
      })
      const listRunning = async () =>
        (await Promise.all(kinds.map((kind) => ns.list(kind))))
          .flat()
          .map(({ metadata, spec }) => [metadata.uid, spec.template ?? spec])
      const before = await listRunning()
      await ns.kubectl('label pod/web job/web deployment/web team=a')
      await ns.kubectl('patch deployment/web -p {"spec":{"replicas":2}}')
      await ns.kubectl('scale deployment/web --replicas=3')
      await ns.kubectl(
        'patch pod/web job/web deployment/web --type=merge -p {"metadata":{"finalizers":null}}',
      )
      await expect.poll(() => ns.list('Pod')).toHaveLength(5)
      await ns.atRest()
      expect(await listRunning()).toEqual(expect.arrayContaining(before))
      expect(await ns.list('ReplicaSet')).toHaveLength(1)
    })

    test('another order of the webhooks is drift, which a sync mends', async () => {
      const read = async (): Promise<object[]> =>
        JSON.parse(await stage.plane.api('GET', CONFIGURATION)).webhooks
      const webhooks = await read()
      await stage.plane.api('PATCH', CONFIGURATION, { webhooks: webhooks.toReversed() })
      expect((await readStatus()).webhooks).toBe('drifted')
      await sync()
      expect(await read()).toEqual(webhooks)
    })

    test(
      'each runs once under stale URLs, whether the functions or the webhooks are newer',
      FULL_ONLY,
      async () => {
        await deploy(setUp([...TRACING, tracing('b'), tracing('d')]))
        expect(await getTrail()).toBe('abcdee')
        stage.project.write(setUp([...TRACING, tracing('b'), tracing('d'), tracing('z')]))
        await sync()
        expect(await getTrail()).toBe('abcdee')
      },
    )

    test('audit mode changes nothing', async () => {
      await deploy(setUp(TRACING, { mode: 'audit' }))
      expect((await ns.kubectl('create -f -', pod(IMAGE))).stderr).toContain('would be changed by')
      const { metadata, spec } = await ns.get('Pod')
      expect([metadata.labels, spec.imagePullSecrets, imagesOf({ spec })]).toEqual([
        undefined,
        undefined,
        [IMAGE],
      ])
    })

    test(
      'a project with no other policies is synced once its routes are served, and is then protected',
      FULL_ONLY,
      async () => {
        await deploy({
          ...setUp([]),
          policies: [tracing('b'), tracing(`${ns.name}/a`)],
          staleWebhooks: 'evaluate',
        })
        const { stdout, stderr } = await stage.functions.while({ mutate: 'unrouted' }, () =>
          stage.project.shell(SYNC),
        )
        expect(stdout + stderr).toContain('/mpol/mutate is not served')
        await sync()
        expect(await getTrail()).toBe('ba')
        expect(await readStatus()).toMatchObject({
          status: 'protected',
          webhooks: 'current',
          dryRun: 'answered',
        })
        const audit = await stage.project.shell('countersign audit -o json')
        expect(JSON.parse(audit.stdout)).toMatchObject({
          exitCode: 0,
          clusters: [{ webhooks: 'present' }],
        })
      },
    )
  })
})
