import { readFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { parse, stringify } from 'yaml'
import { PIN_ANNOTATION } from '#shared/policy/pin-scope.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { AUDIT_RESOURCES } from '#shared/tools/fleet/audit/resources.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { SEED } from '#test/runner/random.ts'
import { KUBECONFIG_SAYS } from '#test/sentences/logins.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { type ControlPlane, startControlPlane } from './parts/control-plane.ts'
import { openGuide } from './parts/guide.ts'
import { Namespace } from './parts/namespace.ts'
import { imagesOf, ownedBy, pod, workload } from './parts/objects.ts'
import { DENIED, exception, trusting, UNSIGNED } from './parts/policies.ts'
import type { Image } from './parts/registry.ts'
import { defineRollouts, ROLLOUT } from './parts/rollouts.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import { createMix, MEMBERS, toPatch, wakeMix } from './parts/workload-mix.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const CONTROLLER = 'system:serviceaccount:kube-system:countersign-controller'

const read = ({ folder }: Workspace, name: string) => readFileSync(path.join(folder, name), 'utf8')
const idOf = ({ pinned }: Image) => pinned.replace(':1@', '@')

/** Gives the namespace's pending Pods this `imageID`, as a kubelet would. */
async function start(namespace: Namespace, count: number, imageID: string): Promise<void> {
  await vi.waitFor(async () => expect(await namespace.list('Pod')).toHaveLength(count), 60_000)
  const status = { name: 'app', image: 'other:1', imageID, ready: true, restartCount: 0 }
  await namespace.runPods({ phase: 'Running', containerStatuses: [status] })
}

async function audit(line: string) {
  const { code, stdout, stderr } = await stage.project.shell(`${line} -o json`)
  expect(stdout, stderr).not.toBe('')
  const report: AuditReport = JSON.parse(stdout)
  const found = report.clusters.map(({ workloads }) =>
    workloads.flatMap(({ kind, name, findings }) =>
      findings.map(({ type, pods }) => `${kind} ${name} ${type} ${pods.length}`),
    ),
  )
  return { code, report, found }
}

describeCluster('audit', () => {
  const second = new Workspace()
  let other: ControlPlane
  afterAll(() => second.close())

  beforeAll(async () => {
    other = await startControlPlane(second, stage.tls, [])
    const rules = AUDIT_RESOURCES.map(({ group, resource, verbs }) => ({
      apiGroups: [group],
      resources: [resource],
      verbs,
    }))
    const role = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole' }
    succeeded(await other.kubectl('create -f -', { ...role, metadata: { name: 'audit' }, rules }))
    succeeded(
      await other.kubectl('create clusterrolebinding audit --clusterrole=audit --user=auditor'),
    )
    const [eu, us] = [stage.workspace, second].map((each) => JSON.parse(read(each, '.kube/config')))
    const context = (name: string, cluster: string, user: string) => ({
      name,
      context: { cluster, user },
    })
    const as = (name: string) => ({ name, user: { ...us.users[0].user, as: name } })
    stage.workspace.write('.kube/config', {
      ...eu,
      clusters: [
        ...eu.clusters,
        { ...us.clusters[0], name: 'us' },
        { name: 'down', cluster: { server: 'https://127.0.0.1:1' } },
      ],
      users: [...eu.users, as('auditor'), as('stranger'), as(CONTROLLER)],
      contexts: [
        ...eu.contexts,
        context('prod-eu', 'test', 'test'),
        context('prod-us', 'us', 'auditor'),
        context('forbidden', 'us', 'stranger'),
        context('older', 'us', CONTROLLER),
        context('down', 'down', 'test'),
      ],
    })
  })

  async function deleteWorkloads(): Promise<void> {
    await ns.kubectl('delete deploy,sts,ds,rc,rs,cronjobs,jobs,pods --all --force')
    await vi.waitFor(async () => expect(await ns.list('Pod')).toEqual([]), 60_000)
  }

  test('two clusters are judged by what runs, and those that cannot be read are named', async () => {
    const { signed, unsigned } = images
    const moved = await stage.registry.push('moved', { key: 'team' })
    const manifest = await fetch(`http://${idOf(signed).replace(/\/(.*)@/, '/v2/$1/manifests/')}`, {
      headers: { accept: 'application/vnd.oci.image.manifest.v1+json' },
    })
    const { config } = (await manifest.json()) as { config: { digest: string } }
    const rows = [
      ['containerd', signed.tag, idOf(signed)],
      ['docker', signed.tag, `docker-pullable://${idOf(signed)}`],
      ['loaded', signed.tag, config.digest],
      ['loaded-by-docker', unsigned.tag, `docker://${config.digest}`],
      ['moved', moved.tag, idOf(moved)],
      ['waiting', signed.tag, ''],
    ] as const
    for (const [at, [name, image, imageID]] of rows.entries()) {
      await ns.create(pod(image, { name }))
      await start(ns, at + 1, imageID)
    }
    await stage.registry.push('moved')

    const us = new Namespace('default', other, stage.functions)
    await us.create(workload('Deployment', unsigned.tag, {}, { replicas: 2 }))
    await us.create(workload('CronJob', unsigned.tag, { name: 'nightly' }, { suspend: true }))
    await us.kubectl('create job nightly-1 --from=cronjob/nightly')
    await start(us, 3, idOf(unsigned))

    await stage.install({ policies: [stage.policy('signed')] })
    const own = parse(read(stage.workspace, 'countersign.yaml'))
    const more = [{ name: 'prod-us' }, { name: 'forbidden' }, { name: 'down' }, { name: 'absent' }]
    const added = [...more, { name: 'mistaken', context: 'prod-eu' }].map((each, at) => ({
      ...each,
      tokens: [`${at}`.padEnd(64, 'a')],
    }))
    stage.workspace.write(
      'fleet.yaml',
      stringify({ ...own, clusters: [...own.clusters, ...added] }),
    )

    const { code, found, report } = await audit('countersign audit --config fleet.yaml')
    expect(found.slice(0, 2)).toEqual([
      ['Pod loaded-by-docker unknown 1', 'Pod moved cannot-restart 1', 'Pod waiting unknown 1'],
      ['CronJob nightly fail 1', 'Deployment web fail 2'],
    ])
    expect(report.clusters.map(({ error }) => error)).toEqual([
      undefined,
      undefined,
      expect.stringMatching(/cannot list resource "pods".*403/),
      expect.stringContaining('ECONNREFUSED'),
      expect.stringMatching(KUBECONFIG_SAYS.noContext('absent')),
      expect.stringContaining(SYNC_SAYS.otherWebhooks('prod-eu')),
    ])
    expect(code).toBe(2)

    const listed = await stage.project.shell(
      'countersign audit --signers --config fleet.yaml -o json',
    )
    const { clusters, owners }: SignersReport = JSON.parse(listed.stdout)
    expect(listed.code).toBe(2)
    expect(clusters.map(({ error }) => !error)).toEqual(report.clusters.map(({ error }) => !error))
    const running = owners.flatMap((owner) => owner.images)
    expect(running.find(({ image }) => image === moved.tag)?.status).toBe('known-key')
    expect(running.filter(({ status }) => status === 'unsigned')).toMatchObject([
      { image: unsigned.tag, pods: 3, namespaces: ['prod-us/default'] },
    ])

    const command = blockUnder(readPage('docs/guides/audit.md'), 'Audit a dump').text.trim()
    for (const line of [command, command.replace('-o json', '-o yaml')])
      expect((await audit(line)).report.clusters).toEqual([
        {
          ...report.clusters[0],
          webhooks: undefined,
          nativePolicies: { unread: [expect.anything(), expect.anything()], undecided: [] },
          notInDump: expect.arrayContaining(['cronjobs.batch']),
        },
      ])
    await deleteWorkloads()
  })

  test('a Rollout without replicas counts by its current ReplicaSet', async () => {
    await defineRollouts()
    const rollout = await ns.create(ROLLOUT)
    const create = (name: string, { tag }: Image, revision: string) => {
      const annotations = { 'rollout.argoproj.io/revision': revision }
      const metadata = { name, annotations, ...ownedBy(rollout) }
      return ns.create(workload('ReplicaSet', tag, metadata, { replicas: 0 }))
    }
    await create('current', images.unsigned, '2')
    await create('older', images.signed, '1')
    stage.project.write({ policies: [stage.policy('signed')], cluster: { context: 'prod-eu' } })
    const { code, found, report } = await audit('countersign audit')
    expect({ code, found }).toEqual({ code: 1, found: [['Rollout web fail 0']] })
    expect(report.clusters[0]?.workloads).toMatchObject([
      { uid: rollout.metadata.uid, isIdle: true, findings: [{ template: { name: 'current' } }] },
    ])
    await ns.kubectl('annotate --overwrite replicaset/older rollout.argoproj.io/revision=3')
    expect(await audit('countersign audit')).toMatchObject({ code: 0, found: [[]] })
    await deleteWorkloads()
  })

  test('ValidatingPolicies judge Pods once, workloads without Pods, and other kinds', async () => {
    await ns.create(workload('Deployment', images.signed.tag, {}, { replicas: 2 }))
    await ns.create(workload('CronJob', images.signed.tag, { name: 'nightly' }, { suspend: true }))
    await ns.kubectl('create service clusterip shop --tcp=80')
    await start(ns, 2, idOf(images.signed))
    stage.project.write({
      policies: [
        requireTeam('pods', ['pods']),
        requireTeam('services', ['services'], { namespace: ns.name }),
      ],
      cluster: { context: 'prod-eu' },
    })
    const { code, found, report } = await audit('countersign audit')
    expect({ code, found }).toEqual({
      code: 1,
      found: [['CronJob nightly fail 0', 'Deployment web fail 2', 'Service shop fail 0']],
    })
    const kinds = 'pods,rc,deploy,rs,sts,ds,jobs,cronjobs,services,namespaces'
    const dumped = await audit(`kubectl get ${kinds} -A -o json | countersign audit -f -`)
    expect(dumped.report.clusters[0]?.workloads).toEqual(report.clusters[0]?.workloads)
    await deleteWorkloads()
  })

  test(
    'a workload that the library refuses cannot restart, and a login that cannot see that says so',
    FULL_ONLY,
    async () => {
      const us = new Namespace('default', other, stage.functions)
      await us.create(workload('CronJob', images.signed.tag, { name: 'weekly' }, { suspend: true }))
      const printed = await stage.project.shell('countersign library restricted --action Deny')
      succeeded(await other.kubectl('apply -f -', printed.stdout))
      onTestFinished(async () => {
        await other.kubectl('delete validatingadmissionpolicybindings --all')
        await us.kubectl('delete cronjob weekly')
      })
      const tryPod = () => other.kubectl('create --dry-run=server -f -', pod(images.signed.tag))
      await expect
        .poll(async () => (await tryPod()).stderr, { timeout: 60_000 })
        .toContain('countersign-')
      const auditAs = async (context: string, kubeconfig = '') => {
        stage.project.write({ policies: [stage.policy('signed')], cluster: { context } })
        const [cluster] = (await audit(`countersign audit ${kubeconfig}`)).report.clusters
        const findings = cluster?.workloads.find(({ name }) => name === 'weekly')?.findings
        return { findings, unread: cluster?.nativePolicies?.unread.map(({ kind }) => kind) }
      }
      const seen = await auditAs('test', `--kubeconfig ${path.join(second.folder, '.kube/config')}`)
      const refusing = /ValidatingAdmissionPolicy '(\S+)'/.exec((await tryPod()).stderr)?.[1]
      expect(seen.unread).toBeUndefined()
      expect(seen.findings).toContainEqual(
        expect.objectContaining({ type: 'cannot-restart', policy: refusing }),
      )
      expect(await auditAs('prod-us')).toEqual({
        findings: [],
        unread: expect.arrayContaining(['ValidatingAdmissionPolicy']),
      })
    },
  )

  test(
    'roles that may list no workloads are named, and the command in the message fixes them',
    FULL_ONLY,
    async () => {
      const us = new Namespace('default', other, stage.functions)
      await us.create(workload('CronJob', images.unsigned.tag, { name: 'monthly' }))
      const controller = { server: 'https://127.0.0.1:1', tokenEnv: 'TOKEN', audit: true }
      stage.project.write({
        policies: [stage.policy('signed')],
        cluster: { context: 'older', controller },
      })
      const grant = (line: string) => other.kubectl(line).then(succeeded)
      const [name, account] = ['countersign-controller', 'kube-system:countersign-controller']
      await grant(
        `create clusterrole ${name} --verb=list --resource=pods,namespaces,replicasets,jobs`,
      )
      await grant(
        `create clusterrolebinding ${name} --clusterrole=${name} --serviceaccount=${account}`,
      )

      const plain = await audit('countersign audit')
      const [gap, ...more] = plain.report.clusters[0]?.unlisted ?? []
      expect([gap?.type, more.length]).toEqual(['not-covered', 4])
      expect([plain.code, plain.found[0]]).toEqual([
        1,
        ['CronJob nightly fail 1', 'Deployment web fail 2'],
      ])
      expect((await audit('countersign audit --policies policies')).code).toBe(2)

      const [, command] = gap?.message.split('`') ?? []
      const kubeconfig = path.join(second.folder, '.kube/config')
      succeeded(await stage.project.shell(`export KUBECONFIG=${kubeconfig}\n${command}`))
      const fixed = await audit('countersign audit')
      expect(fixed.report.clusters[0]?.unlisted).toBeUndefined()
      expect(fixed.found[0]).toContain('CronJob monthly fail 0')
    },
  )

  test(
    'once the what-if ends with 0, enforcing denies no Pod of any workload',
    FULL_ONLY,
    async () => {
      const pushed = new Map([[images.signed.tag, images.signed]])
      const pushUnsigned = async (name: string) => {
        const image = await stage.registry.push(name)
        pushed.set(image.tag, image)
        return image.tag
      }
      const startPods = async () => {
        await ns.atRest()
        for (const { metadata, spec, status } of await ns.list('Pod')) {
          if (status?.phase !== 'Pending') continue
          const image = pushed.get(spec.containers?.[0]?.image ?? '') ?? images.signed
          const container = {
            name: 'app',
            image: image.tag,
            imageID: idOf(image),
            ready: true,
            restartCount: 0,
          }
          await stage.plane.api('PATCH', `${ns.pathOf('Pod')}/${metadata.name}/status`, {
            status: { phase: 'Running', containerStatuses: [container] },
          })
        }
      }
      const exempt = new Set<string>()
      // Without autogen, nothing but the Pod that a template would make shows a missing label.
      const autogen = { podControllers: { controllers: [] } }
      const listPolicies = (action: string) => [
        stage.policy('signed', { validationActions: [action] }),
        requireTeam('team', ['pods'], { spec: { validationActions: [action], autogen } }),
        ...[...exempt].map((name) =>
          exception(name, {
            policyRefs: [{ kind: 'ValidatingPolicy', name: 'team' }],
            matchConditions: [
              { name: 'app', expression: `object.metadata.labels.app == '${name}'` },
            ],
          }),
        ),
      ]
      await stage.install({ policies: listPolicies('Audit'), cluster: { context: 'prod-eu' } })
      await stage.beforeWebhooks(async () => {
        const changeTemplates = await createMix(ns, new Random(SEED), {
          signed: images.signed.tag,
          pushUnsigned,
        })
        await startPods()
        await changeTemplates()
      })

      const fixed = new Set<string>()
      await vi.waitFor(async () => {
        await startPods()
        const next = listPolicies('Deny').map((each) => stringify(each))
        stage.workspace.write('policies-next/all.yaml', next.join('---\n'))
        const { code, found, report } = await audit('countersign audit --policies policies-next')
        const unsigned = new Set<string>()
        for (const { name, findings } of report.clusters[0]?.workloads ?? []) {
          for (const {
            type,
            policy,
            images: [image],
            template,
          } of findings) {
            if (type !== 'fail' && type !== 'cannot-restart') continue
            fixed.add(name)
            if (policy === 'signed') {
              unsigned.add(`${image?.image.replace(/[:@][^/]*$/, '')}@${image?.digest}`)
            } else if (template === undefined || template.kind === 'Job') exempt.add(name)
            else {
              const patch = toPatch(template.kind, { metadata: { labels: { team: 'a' } } })
              await ns.kubectl(`patch ${template.kind} ${template.name} ${patch}`)
            }
          }
        }
        const sign = `COSIGN_PASSWORD= countersign sign ${[...unsigned].join(' ')} --key team.key`
        if (unsigned.size > 0) succeeded(await stage.project.shell(sign))
        expect(code, found.join()).toBe(0)
      }, 120_000)

      await stage.install({ policies: listPolicies('Deny'), cluster: { context: 'prod-eu' } })
      const before = new Set((await ns.list('Pod')).map(({ metadata }) => metadata.uid))
      const listDenials = () =>
        ns.calls().flatMap(({ response }) => (response?.allowed === false ? [response] : []))
      await wakeMix(ns)
      const names = MEMBERS.map(({ name }) => name).sort()
      await vi.waitFor(async () => {
        const made = (await ns.list('Pod')).filter(({ metadata }) => !before.has(metadata.uid))
        const owners = new Set(made.map(({ metadata }) => metadata.labels?.app))
        if (listDenials().length === 0) expect([...owners].sort()).toEqual(names)
      }, 60_000)
      await ns.atRest()
      expect(listDenials()).toEqual([])
      expect([...fixed].sort()).toEqual(names)
      const labels = { app: 'other', team: 'a' }
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag, { labels }))).toContain(
        DENIED,
      )
      await deleteWorkloads()
    },
  )

  const listWarnings = ({ clusters }: AuditReport) =>
    clusters.flatMap(({ workloads }) => workloads.flatMap(({ warnings = [] }) => warnings))

  test(
    'a pinned digest is named when its last tag has gone, and cannot restart once it is deleted',
    FULL_ONLY,
    async () => {
      const image = await stage.registry.push('lifecycle', { key: 'team' })
      await stage.install({ policies: [stage.policy('signed')], cluster: { context: 'prod-eu' } })
      await ns.create(workload('Deployment', image.tag))
      await ns.create(workload('CronJob', image.tag, { name: 'nightly' }))
      const annotations = { [PIN_ANNOTATION]: 'pods' }
      await ns.create(workload('CronJob', image.tag, { name: 'by-tag', annotations }))
      await start(ns, 1, idOf(image))
      await stage.registry.push('lifecycle', { key: 'team' })

      const untagged = await audit('countersign audit')
      const warnings = listWarnings(untagged.report)
      expect([untagged.code, untagged.found]).toEqual([0, [[]]])
      expect(warnings.map(({ type }) => type)).toEqual(['untagged-digest', 'untagged-digest'])
      const [, ...words] = warnings[0]?.fix.split('`')[1]?.split(' ') ?? []
      succeeded(await stage.workspace.run('crane', words))
      expect(listWarnings((await audit('countersign audit')).report)).toEqual([])

      await stage.registry.remove(image)
      const { code, found } = await audit('countersign audit')
      expect([code, found]).toEqual([
        1,
        [['CronJob nightly cannot-restart 0', 'Deployment web cannot-restart 1']],
      ])
      await deleteWorkloads()
    },
  )

  test(
    "the what-if names an operator's tags, and its way out leaves the Pods as written",
    FULL_ONLY,
    async () => {
      const vendor = await stage.registry.push('vendor')
      const owner = { apiVersion: 'db.example.com/v1', kind: 'Database', name: 'db', uid: 'db' }
      const operated = (image: string, name: string) =>
        pod(image, { name, ownerReferences: [{ ...owner, controller: true }] })
      const create = async (image: string, name: string) =>
        imagesOf(await ns.create(operated(image, name)))[0]
      const listPolicies = (action: string, exempt: string[]) => [
        stage.policy('signed', { validationActions: [action] }),
        exception('vendors', { images: exempt }),
      ]
      const install = (action: string, exempt: string[]) =>
        stage.install({
          policies: listPolicies(action, exempt),
          cluster: { context: 'prod-eu', pin: 'pods' },
          trialUntilDeny: true,
        })
      await install('Audit', [vendor.tag])
      for (const [at, image] of [images.signed, vendor].entries()) {
        expect(await create(image.tag, `db-${at}`)).toBe(image.tag)
        await start(ns, at + 1, idOf(image))
      }

      const next = listPolicies('Deny', [vendor.tag]).map((each) => stringify(each))
      stage.workspace.write('policies-next/all.yaml', next.join('---\n'))
      const { code, report } = await audit('countersign audit --policies policies-next')
      const advice = listWarnings(report).map(({ fix, exceptions }) => [
        fix.split(' ')[1],
        exceptions,
      ])
      expect([code, advice]).toEqual([
        0,
        [
          [images.signed.pinned, undefined],
          [vendor.pinned, ['default/vendors']],
        ],
      ])

      await install('Deny', [vendor.tag, vendor.pinned])
      expect(await create(vendor.tag, 'unchanged')).toBe(vendor.pinned)
      await stage.registry.push('vendor')
      for (const [at, { pinned }] of [images.signed, vendor].entries())
        expect(await create(pinned, `changed-${at}`)).toBe(pinned)
      expect(await ns.refusal('create -f -', operated(images.unsigned.tag, 'other'))).toContain(
        DENIED,
      )
      await deleteWorkloads()
    },
  )

  describe('the procedures of the manual', () => {
    const open = (page: string) =>
      openGuide(stage.project, page, {
        'ghcr.io': stage.registry.host,
        'shop/Deployment': `${ns.name}/Deployment`,
      })
    const propose = (policy: object) =>
      stage.workspace.write('policies/all.yaml', stringify(policy))
    const findImage = (text: string) => /^ {4}(\S+@sha256:\w+)$/m.exec(text)?.[1] ?? ''

    /** Deletes the Deployment's Pod, and waits for the next. */
    async function replacePod(): Promise<void> {
      await ns.kubectl('delete pods --all --force')
      await start(ns, 1, '')
    }

    test('from Audit to Deny', FULL_ONLY, async () => {
      const run = open('deny.md')
      const image = await stage.registry.push('legacy')
      stage.workspace.write('image-signing.key', read(stage.workspace, 'team.key'))
      await stage.install({ policies: [stage.policy('signed', { validationActions: ['Audit'] })] })
      await ns.create(workload('Deployment', image.tag))
      await start(ns, 1, idOf(image))

      const denying = stage.policy('signed', { validationActions: ['Deny'] })
      propose(denying)
      const found = await run('List what would be denied', { exitCode: 1 })
      await run('Sign the images that you trust', { image: findImage(found) })
      await stage.project.countersign('audit --policies policies')

      await stage.install({ policies: [denying] })
      await stage.project.countersign('sync')
      await replacePod()
      expect(await ns.refusal('create -f -', pod(images.unsigned.tag))).toContain(DENIED)
      await deleteWorkloads()
    })

    test('rotating a signing key', FULL_ONLY, async () => {
      const run = open('rotating.md')
      const keys = {
        old: read(stage.workspace, 'team.pub'),
        new: await stage.registry.newKey('new'),
      }
      const accepting = (...names: (keyof typeof keys)[]) =>
        stage.policy('signed', {
          attestors: names.map((name) => ({ ...trusting({ data: keys[name] })[0], name })),
          validations: [
            {
              expression: `images.containers.all(image, verifyImageSignatures(image, [${names.map((name) => `attestors.${name}`)}]) > 0)`,
              message: UNSIGNED,
            },
          ],
        })
      const image = await stage.registry.push('rotated', { key: 'team' })
      await stage.install({ policies: [accepting('old', 'new')] })
      await ns.create(workload('Deployment', image.tag))
      await start(ns, 1, idOf(image))

      await run('Count the images that need the old key')
      propose(accepting('new'))
      const found = await run('List those images', { exitCode: 1 })
      await run('Sign them with the new key', { image: findImage(found) })
      await run('Stop trusting the old key')
      propose(accepting('old', 'new'))
      const { code, report } = await audit('countersign audit')
      expect([code, report.attestors]).toMatchObject([
        0,
        [
          { policy: 'signed', attestor: 'old', images: 1, alone: 0 },
          { policy: 'signed', attestor: 'new', images: 1, alone: 0 },
        ],
      ])

      await stage.install({ policies: [accepting('new')] })
      await replacePod()
      expect(await ns.refusal('create -f -', pod(images.signed.tag))).toContain(DENIED)
    })
  })
})
