import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { parseJson } from '#shared/json.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { PARSING_CASES, PARSING_POLICIES } from '#test/fakes/parsed-values.ts'
import { applying, rewriting, tracing } from '#test/fakes/pod-mutations.ts'
import { repushManifest } from '#test/fakes/repushed.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { STATUS_SAYS } from '#test/sentences/status.ts'
import { DRY_RUN_SAYS } from '#test/sentences/sync.ts'
import { imagesOf, outcomesOf, ownedBy, pod, workload } from './parts/objects.ts'
import { DENIED } from './parts/policies.ts'
import type { Setup } from './parts/project.ts'
import { describeCluster, images, installed, ns, stage } from './parts/suite.ts'
import { validatingPolicy } from './parts/validating.ts'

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
  cluster: { context: 'test', pin: 'workloads', ...cluster },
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
      expect(await ns.refuseCreation(pod(`${ORIGIN}/unsigned:1`, { name: 'bad' }))).toContain(
        DENIED,
      )
    })

    testVariants(['client', 'server'], (side) => side === 'server')(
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

    test(
      'status and doctor name a later webhook that rewrites images, and no other',
      FULL_ONLY,
      async () => {
        const other = await stage.namespace()
        await stage.neighbours.mutatePods(other.name, () => [
          { op: 'add', path: '/metadata/labels', value: { a: 'b' } },
        ])
        const value = 'mirror.invalid/app:1'
        await stage.neighbours.mutatePods(ns.name, () => [
          { op: 'replace', path: '/spec/containers/0/image', value },
        ])
        const named = STATUS_SAYS.laterWebhook('neighbour-\\S+', value)
        expect(await readStatus()).toMatchObject({
          status: 'protected',
          problems: expect.arrayContaining([
            expect.objectContaining({
              type: 'later-webhook',
              message: expect.stringMatching(named),
            }),
          ]),
        })
        const { stdout } = await stage.project.shell(
          'countersign doctor --cluster prod-eu --calls 1',
        )
        expect(stdout.match(/other webhooks .*/g)).toEqual([expect.stringMatching(named)])
      },
    )
  })

  describe('beside a printed block', () => {
    const defaultDeny = parse(renderDefaultDeny().replace('[Audit]', '[Deny]'))
    test.each([
      ['without', []],
      ['with', [defaultDeny]],
    ])('%s default deny, an image and its copy stop, and no good release', async (name, more) => {
      const { host, push, sign } = stage.registry
      /** Signs the image, so that only the block can deny it. */
      async function pushBad(repository: string, isCopy = false) {
        const target = { url: `http://${host}`, repository }
        const image = await pushImage(target, { text: name, tag: 'bad' })
        const { digest } = isCopy ? await repushManifest(target, image.digest, 'bad') : image
        const tag = `${host}/${repository}:bad`
        await sign({ tag, pinned: `${host}/${repository}@${digest}` }, 'team')
        return tag
      }
      const bad = await pushBad(`vendor/${name}`)
      const copy = await pushBad(`tools/${name}`, true)
      await pushBad(`cache/${name}`)
      const good = await push(`cache/${name}`, { key: 'team' })
      const policies = [stage.policy('signed'), rewriting('/vendor/', '/cache/'), ...more]
      stage.project.write({ policies })
      await ns.create(pod(copy, { name: 'copy' }))
      stage.workspace.write('dump.json', await ns.get('Pod', 'copy'))
      const printed = await stage.project.countersign(
        `audit -f dump.json --image ${bad} --print-block`,
      )
      await stage.install({ policies: [...policies, parse(printed.stdout)] })
      expect(imagesOf(await ns.create(pod(`${host}/vendor/${name}:1`)))).toEqual([good.pinned])
      for (const image of [bad, copy])
        expect(await ns.refuseCreation(pod(image, { name: 'bad' }))).toContain('blocked, so use')
    })
  })

  describe('that set what a ValidatingPolicy requires', FULL_ONLY, () => {
    const required = validatingPolicy({ name: 'needs-dir' }, [
      'object.spec.containers.all(c, has(c.workingDir))',
      'has no workingDir',
    ])
    const forJobs = applying(
      'deadline',
      'Object{spec: Object.spec{activeDeadlineSeconds: 900}}',
      {},
      { apiGroups: ['batch'], resources: ['jobs'] },
    )
    const inContainers = (list: string) => `Object{spec: Object.spec{containers: ${list}}}`
    const adding = () =>
      applying(
        'a-proxy',
        inContainers(
          `[Object.spec.containers{name: 'proxy', image: '${stage.registry.host}/proxy:1'}]`,
        ),
      )
    const setting = applying(
      'set-dir',
      inContainers(
        "object.spec.containers.map(c, Object.spec.containers{name: c.name, workingDir: '/srv'})",
      ),
    )
    const forImport = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'PolicyException',
      metadata: { name: 'import', namespace: 'tools' },
      spec: {
        policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
        matchConditions: [
          {
            name: 'import',
            expression: `request.namespace == 'tools' && object.metadata.?labels[?'job-name'].hasValue()`,
          },
        ],
      },
    }
    installed(() => ({
      ...setUp([required, forJobs, adding(), setting, forImport]),
      registries: { tagCacheSeconds: 0 },
    }))

    /** A ConfigMap stands for an operator's custom resource. */
    async function createOwner() {
      const owner = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'db' } }
      const { stdout } = await ns.kubectl('create -o json -f -', owner)
      return ownedBy(JSON.parse(stdout))
    }

    test('a CronJob that is older than the policies goes on making Jobs and Pods', async () => {
      const proxy = await stage.registry.push('proxy', { key: 'team' })
      await stage.beforeWebhooks(() =>
        stage.plane.api('POST', ns.pathOf('CronJob'), workload('CronJob', IMAGE)),
      )
      await ns.kubectl('create job now --from=cronjob/web')
      const job = await ns.get('Job', 'now')
      expect(job).toMatchObject({
        metadata: { ownerReferences: [{ kind: 'CronJob', controller: true }] },
        spec: { activeDeadlineSeconds: 900 },
      })
      await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned, proxy.pinned])
    })

    test("an operator's StatefulSet gets its Pod, and sending it again changes nothing", async () => {
      const proxy = await stage.registry.push('proxy', { key: 'team' })
      const written = workload('StatefulSet', IMAGE, await createOwner())
      await ns.create(written)
      await expect.poll(() => ns.images('Pod')).toEqual([images.signed.pinned, proxy.pinned])
      await ns.kubectl(...ns.toReplacement(written))
      await ns.kubectl('apply --server-side --force-conflicts -f -', written)
      expect((await ns.get('StatefulSet')).metadata.generation).toBe(1)
    })

    test("an operator's StatefulSet that is older than the policies is not restarted", async () => {
      const written = workload('StatefulSet', IMAGE, await createOwner())
      await stage.beforeWebhooks(() => stage.plane.api('POST', ns.pathOf('StatefulSet'), written))
      await ns.kubectl(...ns.toReplacement(written))
      expect((await ns.get('StatefulSet')).metadata.generation).toBe(1)
    })

    test("a new replica has the sidecar's digest from its template, although the tag has moved", async () => {
      const first = await stage.registry.push('proxy', { key: 'team' })
      await ns.create(workload('Deployment', IMAGE))
      await expect.poll(() => ns.list('Pod')).toHaveLength(1)
      expect((await stage.registry.push('proxy', { key: 'team' })).pinned).not.toBe(first.pinned)
      await ns.kubectl('scale deployment/web --replicas=2')
      const each = [images.signed.pinned, first.pinned]
      await expect.poll(() => ns.images('Pod')).toEqual([...each, ...each])
    })
  })

  describe('that write what they have parsed', FULL_ONLY, () => {
    installed(() => ({ policies: PARSING_POLICIES }))

    test('the API server stores values of every JSON type', async () => {
      for (const { name, object, path, value } of PARSING_CASES) {
        const url =
          object.kind === 'Pod'
            ? ns.pathOf('Pod')
            : `/apis/apps/v1/namespaces/${ns.name}/controllerrevisions`
        const stored = fieldAt(parseJson(await stage.plane.api('POST', url, object)), ...path)
        // Unlike JSON.parse, this reader tells 1.0 from 1.
        expect({ stored }, name).toMatchObject({ stored: parseJson(JSON.stringify(value)) })
      }
    })
  })

  describe('that change their own result again', () => {
    installed(() => setUp(TRACING))

    test('each runs once and by name, and only IfNeeded runs again', async () => {
      expect(await getTrail()).toBe('acee')
    })

    test('every kind of workload comes to rest', FULL_ONLY, async () => {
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

    test(
      'older objects are labelled, scaled and lose their finalizers, and nothing restarts',
      FULL_ONLY,
      async () => {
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
      },
    )

    test('another order of the webhooks is drift, which a sync fixes', FULL_ONLY, async () => {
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

    test('audit mode changes nothing', FULL_ONLY, async () => {
      await deploy(setUp(TRACING, { mode: 'audit' }))
      expect((await ns.kubectl('create -f -', pod(IMAGE))).stderr).toContain(
        ADMISSION_SAYS.wouldBeChanged,
      )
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
        await deploy({ ...setUp([]), policies: [tracing('b'), tracing(`${ns.name}/a`)] })
        const { stdout, stderr } = await stage.functions.while({ mutate: 'unrouted' }, () =>
          stage.project.shell(SYNC),
        )
        expect(stdout + stderr).toMatch(new RegExp(DRY_RUN_SAYS.notServed('/mpol/mutate')))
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
