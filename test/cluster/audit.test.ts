import path from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse, stringify } from 'yaml'
import { AUDIT_RESOURCES } from '#shared/tools/fleet/audit/resources.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { KUBECONFIG_SAYS } from '#test/sentences/logins.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { testNameRules } from './parts/audit/name-rules.ts'
import { testProcedures } from './parts/audit/procedures.ts'
import { audit, deleteWorkloads, idOf, read, start } from './parts/audit/setup.ts'
import { testWhatIf } from './parts/audit/what-if.ts'
import { type ControlPlane, startControlPlane } from './parts/control-plane.ts'
import { Namespace } from './parts/namespace.ts'
import { ownedBy, pod, workload } from './parts/objects.ts'
import type { Image } from './parts/registry.ts'
import { defineRollouts, ROLLOUT } from './parts/rollouts.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const CONTROLLER = 'system:serviceaccount:kube-system:countersign-controller'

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

  testNameRules()
  testWhatIf()
  testProcedures()
})
