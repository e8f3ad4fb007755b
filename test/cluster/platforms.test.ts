// @module-tag full

import path from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { loadDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { nodeFetch, trustingFetch } from '#functions/adapters/network-node.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { RESOURCES } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { findPluginNamespaces, recognizeCluster } from '#shared/tools/fleet/recognize.ts'
import type { StatusReport } from '#shared/tools/fleet/status/report.ts'
import { syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'
import { hashOf } from '#test/fakes/review.ts'
import { PLATFORM_SAYS } from '#test/sentences/sync.ts'
import { pod } from './parts/objects.ts'
import { type Outside, startOutside } from './parts/outside.ts'
import { type Played, startPlatform } from './parts/platform.ts'
import { MISSING } from './parts/programs.ts'
import { installReportCrd } from './parts/reports.ts'
import { ADMISSION, TOKENS } from './parts/sync.ts'
import { validatingPolicy } from './parts/validating.ts'
import { Workspace } from './parts/workspace.ts'

const NAME = 'kubernetes.io/metadata.name'
const MANAGED_BY = 'kubernetes.azure.com/managedby'
const notIn = (key: string, ...values: string[]) => ({ key, operator: 'NotIn', values })

/** Those of all platforms at once, so that each shows that it leaves out only its own. */
const NAMESPACES = {
  'aks-command': {},
  'calico-system': { [MANAGED_BY]: 'aks' },
  'cattle-system': {},
  'gke-gmp-system': {},
  'gke-managed-cim': {},
  'gmp-system': {},
  'openshift-dns': { 'openshift.io/run-level': '0' },
  shop: {},
}

function definition(group: string) {
  const schema = { openAPIV3Schema: { type: 'object' } }
  const spec = {
    group,
    scope: 'Cluster',
    names: { plural: 'features', kind: 'Feature' },
    versions: [{ name: 'v1', served: true, storage: true, schema }],
  }
  const object = { metadata: { name: `features.${group}` }, spec }
  return { '/apis/apiextensions.k8s.io/v1/customresourcedefinitions': object }
}

const AUTOPILOT_OWN = ['kube-system', 'gke-gmp-system', 'gke-managed-cim']
const ENFORCER = [notIn('control-plane', 'true'), notIn(MANAGED_BY, 'aks')]

/** AKS's enforcer is played although an annotation asks it to stay away: that is the harder case. */
const AKS: Played = {
  systemLabels: { [MANAGED_BY]: 'aks' },
  adds: { kinds: /Configuration$|Policy$/, terms: ENFORCER },
}

const PLAYED = {
  eks: { gitVersion: 'v1.34.1-eks-113cf36' },
  gke: { gitVersion: 'v1.34.3-gke.1051003' },
  'gke-autopilot': {
    gitVersion: 'v1.34.3-gke.1051003',
    objects: {
      [`${ADMISSION}/mutatingwebhookconfigurations`]: {
        metadata: { name: 'sasecret-redacter.config.common-webhooks.networking.gke.io' },
      },
    },
    adds: { kinds: /^Mutating|Policy$/, terms: [notIn(NAME, ...AUTOPILOT_OWN)] },
    rejects: (_, rules) => rules.some(({ resources }) => /\*|nodes/.test(resources.join())),
    forbids: { policy: 'managed-namespaces-limitation', namespaces: AUTOPILOT_OWN },
  },
  aks: AKS,
  'aks-automatic': {
    ...AKS,
    forbids: {
      policy: 'aks-managed-protect-system-namespaces',
      namespaces: ['kube-system', 'aks-command', 'calico-system'],
    },
  },
  openshift: { objects: definition('config.openshift.io') },
  rancher: { objects: definition('management.cattle.io') },
} satisfies Record<string, Played>

describe.skipIf(MISSING.length > 0)('platforms', () => {
  const workspace = new Workspace()
  let outside: Outside
  let cluster: Awaited<ReturnType<typeof startPlatform>>
  let client: KubeClient

  function write(members: object = {}, policies = [outside.policy('signed')]) {
    const { webhooks, ...others } = members as { webhooks?: object }
    const own = { tokens: [hashOf(TOKENS.one)], webhooks: { caFile: 'ca.pem', ...webhooks } }
    outside.project.write({ policies, cluster: { ...own, ...others } })
  }

  async function sync(options: Partial<SyncOptions> = {}) {
    const file = path.join(workspace.folder, 'countersign.yaml')
    const { deployment } = await loadDeployment(file, () => undefined)
    return syncCluster(deployment, deployment.config.clusters[0]!, client, {
      token: TOKENS.one,
      caBundle: btoa(outside.tls.ca),
      fetch: nodeFetch,
      trustingFetch,
      hash: nodeHash,
      settleMs: 150,
      signal: new AbortController().signal,
      ...options,
    })
  }

  const run = (line: string) => outside.project.shell(`countersign ${line}`)
  const readStatus = async () =>
    (JSON.parse((await run('status -o json')).stdout) as StatusReport).clusters[0]!

  /** The namespaces whose unsigned Pod is `not-covered`. In all others it has to fail. */
  async function audit(flags = '') {
    const { stdout, stderr } = await run(`audit -o json ${flags}`)
    const { workloads } = (JSON.parse(stdout) as AuditReport).clusters[0]!
    const having = (type: string) =>
      workloads.filter(({ findings }) => findings.some((each) => each.type === type))
    expect([...having('not-covered'), ...having('fail')], stdout).toHaveLength(
      Object.keys(NAMESPACES).length,
    )
    return {
      leftOut: having('not-covered')
        .map((each) => each.namespace)
        .sort(),
      stderr,
    }
  }

  /** The namespaces in which the API server asks no webhook about an unsigned Pod. */
  async function listUnchecked(): Promise<string[]> {
    const unchecked = []
    for (const namespace of Object.keys(NAMESPACES)) {
      const where = `/api/v1/namespaces/${namespace}/pods?dryRun=All`
      const { code } = await cluster.send('POST', where, createPod('try'))
      if (code === 201) unchecked.push(namespace)
    }
    return unchecked
  }

  const createPod = (name: string) => pod(outside.images.unsigned.pinned, { name })

  beforeAll(async () => {
    outside = await startOutside(workspace)
    cluster = await startPlatform(workspace, outside.tls, 'prod-eu')
    const fetch = await trustingFetch(outside.tls.ca)
    const authorization = `Bearer ${cluster.token}`
    client = new KubeClient(
      (where, init) =>
        fetch(cluster.server + where, { ...init, headers: { ...init.headers, authorization } }),
      new AbortController().signal,
    )
    for (const [name, labels] of Object.entries(NAMESPACES)) {
      await cluster.api('POST', '/api/v1/namespaces', { metadata: { name, labels } })
      await cluster.api('POST', `/api/v1/namespaces/${name}/pods`, createPod('agent'))
    }
    await installReportCrd(cluster, 'openreports')
    write()
    await outside.project.deploy()
  })
  afterAll(() => workspace.close())
  afterEach(async () => {
    for (const resource of Object.values(RESOURCES))
      await cluster.send('DELETE', `${ADMISSION}/${resource}?labelSelector=countersign.dev/cluster`)
    await cluster.play({})
    await expect.poll(() => recognizeCluster(client)).not.toHaveProperty('platform')
  })

  test.each<[keyof typeof PLAYED, string[]]>([
    ['eks', []],
    ['gke', ['gke-managed-cim', 'gmp-system']],
    ['gke-autopilot', ['gke-gmp-system', 'gke-managed-cim']],
    ['aks', ['calico-system']],
    ['aks-automatic', ['calico-system']],
    ['openshift', ['openshift-dns']],
    ['rancher', ['cattle-system']],
  ])('%s is recognised, and only %j are left out', async (platform, own) => {
    const { forbids }: Played = PLAYED[platform]
    const forbidden = forbids?.namespaces ?? []
    await cluster.play(PLAYED[platform])
    await expect.poll(() => recognizeCluster(client)).toMatchObject({ platform })
    // Without `default`, the dry-run Pod would go to the first namespace, which is AKS's.
    const namespaceSelector = { matchExpressions: [notIn(NAME, 'default')] }
    const webhooks = { namespaceSelector, companion: true, forceIgnore: true }
    write({ platform, kubernetes: '1.36', webhooks })
    expect(await sync()).toMatchObject({ status: 'synced', tested: true, warnings: [] })
    expect(await sync({ mode: 'check' })).toMatchObject({ status: 'unchanged', warnings: [] })
    expect(await listUnchecked()).toEqual(own.filter((name) => !forbidden.includes(name)))

    const [status, { leftOut, stderr }] = await Promise.all([
      readStatus(),
      audit('--write-reports'),
    ])
    expect(status).toMatchObject({ status: 'protected', webhooks: 'current' })
    expect(status.problems.filter(({ type }) => type.startsWith('platform'))).toEqual([])
    expect(leftOut).toEqual(own)
    expect(stderr).not.toContain('error')
    const written = cluster.writes.map((each) => /\/namespaces\/([^/]+)\//.exec(each)?.[1] ?? '')
    expect(written.filter((name) => forbidden.includes(name))).toEqual([])
  })

  test('a config without the key keeps its coverage, is told so, and hears what the key takes away', async () => {
    await cluster.play(PLAYED.openshift)
    await expect.poll(() => recognizeCluster(client)).toHaveProperty('platform')
    write()
    const advice = PLATFORM_SAYS.openShiftNotNamed
    expect(await sync()).toMatchObject({ status: 'synced', warnings: [advice] })
    expect(await listUnchecked()).toEqual([])
    expect(await readStatus()).toMatchObject({
      status: 'protected',
      problems: expect.arrayContaining([
        expect.objectContaining({ level: 'note', type: 'platform' }),
      ]),
    })

    write({ platform: 'openshift' })
    const warning = PLATFORM_SAYS.stopsCovering('openshift-dns')
    expect((await run('sync --dry-run')).stdout).toMatch(
      new RegExp(`${warning}\\n.*^\\+ +- key: openshift.io/run-level`, 'ms'),
    )
    expect(await sync()).toMatchObject({ status: 'synced', warnings: [warning] })
    write()
    expect(await sync()).toMatchObject({ status: 'synced', warnings: [advice] })
    await expect.poll(listUnchecked).toEqual([])
  })

  test('without the key, what AKS adds is no drift, and its Pods are not covered', async () => {
    await cluster.play(AKS)
    write()
    expect(await sync()).toMatchObject({ status: 'synced' })
    expect(await sync({ mode: 'check' })).toMatchObject({ status: 'unchanged' })
    expect(await listUnchecked()).toEqual(['calico-system'])
    expect((await audit()).leftOut).toEqual(['calico-system'])
  })

  test('a term of the same form that names a team is drift, and its Pods are still judged', async () => {
    const terms = [notIn(NAME, ...AUTOPILOT_OWN, 'shop')]
    await cluster.play({ ...PLAYED.gke, adds: { kinds: /Configuration$/, terms } })
    write({ platform: 'gke' })
    await sync()
    expect(await sync({ mode: 'check' })).toMatchObject({ status: 'drift' })
    expect((await audit()).leftOut).toEqual(['gke-managed-cim', 'gmp-system'])
  })

  test("status names a team's namespace that has taken the platform's label", async () => {
    await cluster.play({ systemLabels: { [MANAGED_BY]: 'aks' } })
    write({ platform: 'aks' })
    await sync()
    const label = (value: string | null) =>
      cluster.api('PATCH', '/api/v1/namespaces/shop', {
        metadata: { labels: { [MANAGED_BY]: value } },
      })
    await label('aks')
    const { problems } = await readStatus().finally(() => label(null))
    expect(problems.filter(({ type }) => type === 'platform-excludes')).toMatchObject([
      { message: expect.stringMatching(PLATFORM_SAYS.strayLabel('shop')) },
    ])
  })

  test('status names what Autopilot keeps out of mutate alone', async () => {
    await cluster.play(PLAYED['gke-autopilot'])
    write({ platform: 'gke' })
    await sync()
    const { problems } = await readStatus()
    expect(problems.filter(({ type }) => type.startsWith('platform'))).toMatchObject([
      { message: PLATFORM_SAYS.autopilotNamedGke },
      { message: expect.stringMatching(PLATFORM_SAYS.unpinned('gke-gmp-system')) },
    ])
  })

  test('a rule that Autopilot rejects is named before anything is sent', async () => {
    await cluster.play(PLAYED['gke-autopilot'])
    const policies = [
      validatingPolicy({ name: 'all' }, ['true', 'never'], {}, { resources: ['*'] }),
    ]
    write({ platform: 'gke-autopilot' }, policies)
    expect((await sync()).error).toMatch(PLATFORM_SAYS.rejectsNodes('all'))
    expect(cluster.writes).toEqual([])
    write({}, policies)
    expect((await sync()).error).toContain('rejected (403)')
  })

  test('AKS Automatic before 1.36 gets no mutating configuration, and the advice works', async () => {
    await cluster.play({
      ...PLAYED['aks-automatic'],
      rejects: (kind) => kind.startsWith('Mutating'),
    })
    const older = { platform: 'aks-automatic', kubernetes: '1.35' }
    write(older)
    expect((await sync()).error).toContain(PLATFORM_SAYS.stopPinning)
    expect(cluster.writes).toEqual([])
    const validationConfigurations = { mutateDigest: false }
    write(older, [outside.policy('signed', { validationConfigurations })])
    expect(await sync()).toMatchObject({ status: 'synced', tested: true })
  })

  test.each([
    ['https://prod-abc.hcp.westeurope.azmk8s.io', 'aks'],
    ['https://0123.gr7.eu-west-1.eks.amazonaws.com', 'eks'],
    ['https://rancher.example.com/k8s/clusters/c-abc', 'rancher'],
    ['https://azmk8s.io.example.com', undefined],
  ])('the address %s, which is only read, shows %s', async (server, platform) => {
    const kubernetes = expect.stringMatching(/^1\.\d+$/)
    expect(await recognizeCluster(client, new URL(server))).toEqual({ platform, kubernetes })
  })

  test("a plugin is well known only in its own namespace and with an administrator's binding", async () => {
    const install = async (
      namespace: string,
      name: string,
      isBound: boolean,
      path = '/var/log',
    ) => {
      const labels = { app: name }
      const spec = {
        serviceAccountName: name,
        containers: [{ name, image: 'plugin' }],
        volumes: [{ name: 'host', hostPath: { path } }],
      }
      await cluster.send('POST', '/api/v1/namespaces', { metadata: { name: namespace } })
      await cluster.api('POST', `/apis/apps/v1/namespaces/${namespace}/daemonsets`, {
        metadata: { name },
        spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
      })
      if (!isBound) return
      await cluster.api('POST', '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
        metadata: { name: namespace },
        roleRef: { kind: 'ClusterRole', name: 'view' },
        subjects: [{ kind: 'ServiceAccount', namespace, name }],
      })
    }
    await install('calico-system', 'calico-node', true)
    await install('longhorn-system', 'longhorn-manager', false)
    await install('shop', 'calico-node', true, '/etc/cni/net.d')
    await install('disks', 'node', true, '/var/lib/kubelet/plugins_registry/')
    await install('logs', 'collector', true)
    await install('kube-system', 'cilium', true, '/opt/cni/bin')
    const others = [
      { namespace: 'disks', plugin: 'storage plugin node', isWellKnown: false },
      { namespace: 'longhorn-system', plugin: 'Longhorn', isWellKnown: false },
      { namespace: 'shop', plugin: 'network plugin calico-node', isWellKnown: false },
    ]
    expect(await findPluginNamespaces(client)).toEqual([
      { namespace: 'calico-system', plugin: 'Calico', isWellKnown: true },
      ...others,
    ])
    expect(await findPluginNamespaces(client, 'aks')).toEqual(others)
  })
})
