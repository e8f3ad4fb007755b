import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters, openWhatIf } from '#functions/fleet/audit.ts'
import { KubeClient, type KubeTransport } from '#shared/cluster/kube-client.ts'
import type { JsonObject } from '#shared/json.ts'
import type { FetchPort } from '#shared/ports.ts'
import { readPod } from '#shared/tools/fleet/audit/pod.ts'
import { createPodKey } from '#shared/tools/fleet/audit/reads.ts'
import { AUDIT_RESOURCES } from '#shared/tools/fleet/audit/resources.ts'
import { replacing } from '#test/fakes/native-policies.ts'
import { runningPod, storedNamespace, writeAuditProject } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { storedWorkload } from '#test/fakes/workloads.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'

let world: World
let folder: string
let images: PushedImage[]

beforeAll(async () => {
  world = await createWorld()
  folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
  images = [await world.push('signed', ['release']), await world.push('unsigned', [])]
})
beforeEach(() => world.reset())
afterAll(async () => {
  await world.close()
  await rm(folder, { recursive: true })
})

const refusal = (code: number) =>
  Response.json(
    { kind: 'Status', message: 'refused' },
    { status: code, headers: { 'retry-after': '0' } },
  )

/** An API server with four Pods, one to a page. The odd ones are unsigned. */
function createApi(
  interfere: (path: string) => Response | undefined = () => undefined,
): KubeTransport {
  return async (address) => {
    const url = new URL(address, 'https://api.test')
    const at = Number(url.searchParams.get('continue'))
    const { tagged, reference, digest } = images[at % 2]!
    const lists: Record<string, object> = {
      '/api/v1/pods': {
        items: [runningPod(`web-${at}`, [[tagged, `${reference}@${digest}`]])],
        metadata: { continue: at < 3 ? `${at + 1}` : '' },
      },
      '/api/v1/namespaces': { items: [storedNamespace('shop')] },
    }
    return interfere(address) ?? Response.json(lists[url.pathname] ?? { items: null })
  }
}

async function audit(
  apis: readonly KubeTransport[],
  {
    policy = policyText(world.keys),
    own = [] as object[],
    isWhatIf = false,
    signal = new AbortController().signal,
    fetch = globalThis.fetch as FetchPort,
  } = {},
) {
  const clusters = apis.map((_, at) => ({ name: `prod-${at}`, ...own[at] }))
  const file = await writeAuditProject(folder, world.registry.host, [policy], clusters)
  const { deployment } = await readDeployment(file)
  const targets = deployment.config.clusters.map((cluster, at) => ({
    cluster,
    connect: async () => new KubeClient(apis[at]!, signal),
  }))
  const platform = {
    env: { API: 'token' },
    fetch,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: 0,
  }
  const proposed = isWhatIf ? deployment.policies : undefined
  const report = await auditClusters(deployment, targets, { platform, signal, proposed })
  const failing = report.clusters.map(({ workloads }) =>
    workloads
      .flatMap(({ findings }) =>
        findings.flatMap(({ type, pods }) => (type === 'skip' ? [] : pods)),
      )
      .join(),
  )
  return { report, failing }
}

test('no registry request is made twice, whatever the number of clusters and Pods', async () => {
  // The condition reads the name, so every Pod is evaluated.
  const spec = `  matchConditions: [{name: named, expression: "request.name != ''"}]`
  const apis = Array.from({ length: 5 }, () => createApi())
  const { failing } = await audit(apis, { policy: policyText(world.keys, { spec }) })
  expect(failing).toEqual(apis.map(() => 'web-1,web-3'))
  const requests = world.registry.requests.map(({ method, url }) => `${method} ${url}`)
  expect(requests).toEqual([...new Set(requests)])
})

test("one cluster's exception does not reach another", async () => {
  const policy = `${policyText(world.keys)}---
apiVersion: policies.kyverno.io/v1
kind: PolicyException
metadata: {name: all, namespace: shop}
spec:
  policyRefs: [{name: signed, kind: ImageValidatingPolicy}]
  matchConditions: [{name: own, expression: "request.namespace == 'shop'"}]
`
  const own = [{ exceptions: ['shop/all'] }, { exceptions: [] }]
  const { failing } = await audit([createApi(), createApi()], { policy, own })
  expect(failing).toEqual(['', 'web-1,web-3'])
})

test.each([
  ['a selector', '    namespaceSelector: {matchLabels: {tier: a}}'],
  [
    'a condition',
    `  matchConditions: [{name: a, expression: "namespaceObject.metadata.labels.tier == 'a'"}]`,
  ],
])("%s gets each cluster's own labels of a namespace", async (_, spec) => {
  const apis = ['a', 'b', 'a'].map((tier) =>
    createApi((address) =>
      address.includes('namespaces')
        ? Response.json({ items: [storedNamespace('shop', { tier })] })
        : undefined,
    ),
  )
  const own = apis.map(() => ({ api: { server: 'https://api.shop.test', tokenEnv: 'API' } }))
  const { failing } = await audit(apis, { policy: policyText(world.keys, { spec }), own })
  expect(failing).toEqual(['web-1,web-3', '', 'web-1,web-3'])
})

test('a list that a policy reads for every Pod is read once for each cluster', async () => {
  const validations = `    - expression: "resource.List('v1', 'services', '').items.exists(s, s.metadata.name == request.name)"`
  const asked: string[] = []
  const fetch: FetchPort = async (url, init) => {
    const { hostname, pathname } = new URL(url)
    if (pathname !== '/api/v1/services') return globalThis.fetch(url, init)
    asked.push(hostname)
    return Response.json({ items: [{ metadata: { name: hostname.replace('.test', '') } }] })
  }
  const own = ['web-0', 'web-2'].map((name) => ({
    api: { server: `https://${name}.test`, tokenEnv: 'API' },
  }))
  const spec = '  validationConfigurations: {required: false}'
  const policy = policyText(world.keys, { spec, validations })
  const { failing } = await audit([createApi(), createApi()], { policy, own, fetch })
  expect(failing).toEqual(['web-1,web-2,web-3', 'web-0,web-1,web-3'])
  expect(asked.sort()).toEqual(['web-0.test', 'web-2.test'])
})

test("a deployment's what-if gets the image that a MutatingAdmissionPolicy writes", async () => {
  const [signed = '', unsigned = ''] = images.map(({ pinned }) => pinned)
  const file = await writeAuditProject(
    folder,
    world.registry.host,
    [policyText(world.keys)],
    [{ name: 'prod' }],
  )
  const { deployment } = await readDeployment(file)
  const platform = { env: {}, fetch, log: () => undefined, hash: nodeHash, maxBodyBytes: 0 }
  const { listNewPods } = await openWhatIf(deployment, {
    platform,
    signal: new AbortController().signal,
  })
  const objects = [
    storedNamespace('shop'),
    storedWorkload('CronJob', 'a', [signed]),
    ...replacing(signed, unsigned),
  ]
  const { pods } = await listNewPods({ cluster: deployment.config.clusters[0]!, objects })
  expect(pods).toMatchObject([
    { object: { spec: { containers: [{ image: unsigned }] } }, findings: [{ type: 'fail' }] },
  ])
})

test('each resource is listed once, before anything is verified', async () => {
  const discovery: Record<string, object> = {
    '/apis': { groups: [{ versions: [{ groupVersion: 'apps/v1' }] }] },
    '/api/v1': { resources: [{ name: 'namespaces', kind: 'Namespace', verbs: ['list'] }] },
    '/apis/apps/v1': {
      resources: ['Deployment', 'ReplicaSet'].map((kind) => ({
        name: `${kind.toLowerCase()}s`,
        kind,
        namespaced: true,
        verbs: ['list'],
      })),
    },
  }
  const seen: string[] = []
  const api = createApi((address) => {
    if (discovery[address]) return Response.json(discovery[address])
    if (!address.includes('continue'))
      seen.push(
        `${address.replace(/\?.*/, '').split('/').at(-1)} ${world.registry.requests.length}`,
      )
    return undefined
  })
  const others = [requireTeam('a', ['pods']), requireTeam('b', ['namespaces'])]
  const policy = [policyText(world.keys), ...others.map((each) => JSON.stringify(each))]
  const { report } = await audit([api], { policy: policy.join('\n---\n') })
  expect(report.clusters[0]?.objects).toBe(1)
  expect(seen.sort()).toEqual(AUDIT_RESOURCES.map(({ resource }) => `${resource} 0`).sort())
})

test.each([
  ['is named if it is forbidden', 403, false, 'not-covered', 1],
  ['is unknown if it is forbidden under --policies', 403, true, 'unknown', 2],
  ['is unknown if it fails', 500, false, 'unknown', 2],
])(
  'a list of workloads %s, and Pods are still judged',
  async (_, code, isWhatIf, type, exitCode) => {
    const api = createApi((address) => (address.includes('cronjobs') ? refusal(code) : undefined))
    const { report, failing } = await audit([api], { isWhatIf })
    const message = expect.stringContaining(code === 403 ? 'rbac --cluster prod-0 |' : 'refused')
    expect(failing).toEqual(['web-1,web-3'])
    expect(report).toMatchObject({
      exitCode,
      clusters: [
        { unlisted: [{ type, resource: 'cronjobs.batch', policies: ['signed'], message }] },
      ],
    })
  },
)

test.each([
  ['expires', 410],
  ['is throttled', 429],
])('a list that %s half-way has every Pod once', async (_, code) => {
  let times = 0
  const api = createApi((address) =>
    address.includes('continue=2') && times++ === 0 ? refusal(code) : undefined,
  )
  const { report, failing } = await audit([api])
  expect(failing).toEqual(['web-1,web-3'])
  expect(report).toMatchObject({ exitCode: 1, clusters: [{ pods: 4 }] })
})

const refusing = (part: string, code: number) => () =>
  createApi((address) => (address.includes(part) ? refusal(code) : undefined))

test.each<[string, () => KubeTransport, RegExp]>([
  ['is down', () => () => Promise.reject(new Error('ECONNREFUSED')), /pods: ECONNREFUSED/],
  ['forbids the Pods', refusing('pods', 403), /pods: refused \(403\)/],
  ['forbids the Namespaces', refusing('namespaces', 403), /namespaces: refused \(403\)/],
  ['forbids the Jobs', refusing('jobs', 403), /jobs: refused \(403\)/],
  ['always throttles', refusing('pods', 429), /429/],
  ['always lets the list expire', refusing('continue=2', 410), /410/],
  ['answers with a web page', () => async () => new Response('<html>'), /unexpected response/],
])('a cluster that %s is not clean, and the next is still reported', async (_, broken, message) => {
  const { report, failing } = await audit([broken(), createApi()])
  expect(report.clusters[0]?.error).toMatch(message)
  expect({ failing, code: report.exitCode }).toEqual({ failing: ['', 'web-1,web-3'], code: 2 })
})

test('an audit that runs out of time reports no results, which would replace good ones', async () => {
  const deadline = new AbortController()
  const api = createApi((address) => {
    if (address.includes('jobs')) world.registry.failures.add({ kind: 'stall' })
    return undefined
  })
  const done = audit([api], { signal: deadline.signal })
  await expect.poll(() => world.registry.requests.length, { timeout: 30_000 }).toBeGreaterThan(0)
  deadline.abort()
  expect((await done).report.clusters).toMatchObject([
    { error: 'the audit did not finish in time', workloads: [] },
  ])
})

test.each<[string, JsonObject[], boolean]>([
  ['the names of their token volumes', [{ name: 'token-a' }, { name: 'token-b' }], true],
  [
    'an image volume by digest',
    [{ name: 'a' }, { image: { reference: `a@sha256:${'1'.repeat(64)}` } }],
    false,
  ],
  [
    'an image volume by tag',
    [{ image: { reference: 'a:1' } }, { image: { reference: 'a:2' } }],
    false,
  ],
])(
  "to init's policy, replicas that differ in their nodes and %s are alike: %j %s",
  async (_, volumes, isAlike) => {
    const getKey = await createPodKey(
      await world.load([renderPolicy({ publicKey: world.keys.release })]),
    )
    const [a, b] = volumes.map((volume, at) => {
      const spec = {
        nodeName: `node-${at}`,
        volumes: [volume],
        containers: [{ name: 'c0', image: 'a' }],
      }
      return getKey(readPod({ ...runningPod(`web-${at}`, []), spec })!)
    })
    expect(a === b).toBe(isAlike)
  },
)

test("to a rule about an image's config, Pods for different architectures are not alike", async () => {
  const validations = `    - expression: images.containers.all(i, has(getImageData(i).config))`
  const getKey = await createPodKey(await world.load([policyText(world.keys, { validations })]))
  const keys = ['amd64', 'arm64', 'amd64'].map((architecture, at) => {
    const nodeSelector = { 'kubernetes.io/arch': architecture }
    const spec = { nodeSelector, containers: [{ name: 'c0', image: 'a' }] }
    return getKey(readPod({ ...runningPod(`web-${at}`, []), spec })!)
  })
  expect(new Set(keys).size).toBe(2)
})
