import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { status } from '#test/fakes/report-api.ts'
import {
  type PodOptions,
  runningPod,
  storedMetadata,
  storedNamespace,
  writeAuditProject,
  writePolicies,
} from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'

const folder = await mkdtemp(path.join(tmpdir(), 'audit-'))
afterAll(() => rm(folder, { recursive: true }))

const TEAM = { labels: { team: 'a' } }
const ROLES = 'clusterroles.rbac.authorization.k8s.io'
const toTexts = (policies: readonly object[]) => policies.map((each) => JSON.stringify(each))
const writeProject = (policies: readonly object[]) =>
  writeAuditProject(folder, 'registry.test', toTexts(policies))

const stored = (
  apiVersion: string,
  kind: string,
  name: string,
  options?: PodOptions,
  more = {},
) => ({
  apiVersion,
  kind,
  metadata: storedMetadata(name, options),
  ...more,
})
const service = (name: string, options?: PodOptions) => stored('v1', 'Service', name, options)
const role = stored('rbac.authorization.k8s.io/v1', 'ClusterRole', 'admin', { namespace: '' })
const pod = (name: string, options?: PodOptions) =>
  runningPod(name, [['app:latest', `app@sha256:${'1'.repeat(64)}`]], options)
const template = { spec: { template: { metadata: {}, spec: { containers: [] } } } }

async function run(policies: readonly object[], objects: readonly object[], ...args: string[]) {
  const dump = path.join(folder, 'dump.json')
  const items = [storedNamespace('shop'), ...objects]
  await writeFile(dump, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  return countersign(['audit', '--config', await writeProject(policies), '-f', dump, ...args])
}

/** A line for each finding and each resource that was not listed, then the exit code. */
function summarize({ clusters, exitCode }: AuditReport): (string | number)[] {
  const lines = clusters.flatMap(({ workloads, unlisted = [] }) => [
    ...workloads.flatMap(({ kind, name, findings }) =>
      findings.map(({ type, isNew }) => `${kind} ${name} ${type}${isNew ? ' new' : ''}`),
    ),
    ...unlisted.map(({ resource, type }) => `${resource} ${type}`),
  ])
  return [...lines, exitCode]
}

async function audit(...args: Parameters<typeof run>): Promise<AuditReport> {
  const { out, err } = await run(...(args.concat('-o', 'json') as typeof args))
  expect(out, err).not.toBe('')
  return JSON.parse(out)
}

describe('a dump', () => {
  const services = (options = {}) => requireTeam('team', ['services'], options)
  const checking = (expression: string) => services({ validation: { expression } })
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'old', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'team', kind: 'ValidatingPolicy' }],
      matchConditions: [
        { name: 'in-shop', expression: "request.namespace == 'shop'" },
        { name: 'old', expression: "object.metadata.name == 'a'" },
      ],
    },
  }
  const guarded = (start: string) =>
    services({
      spec: {
        variables: [{ name: 'appliesToUser', expression: "request.userInfo.username == 'x'" }],
        validations: [{ expression: `${start}object.metadata.?labels.team.hasValue()` }],
      },
    })
  const byUser = {
    matchConditions: [{ name: 'u', expression: "request.userInfo.username != 'x'" }],
  }

  test.each<[string, object[], object[], (string | number)[]]>([
    ['what passes is clean', [services()], [service('a', TEAM)], [0]],
    ['an object that fails is a finding', [services()], [service('a')], ['Service a fail', 1]],
    [
      'so is a cluster-scoped one',
      [requireTeam('team', [ROLES])],
      [role],
      ['ClusterRole admin fail', 1],
    ],
    [
      'so is a custom resource',
      [requireTeam('team', ['gateways.shop.test', 'policies.shop.test'])],
      [stored('shop.test/v2', 'Gateway', 'a'), stored('shop.test/v1', 'Policy', 'b')],
      ['Gateway a fail', 'Policy b fail', 1],
    ],
    [
      'an error is unknown',
      [checking('object.spec.none == 1')],
      [service('a')],
      ['Service a unknown', 2],
    ],
    [
      'an exception exempts',
      [services(), exception],
      [service('a'), service('b')],
      ['Service a skip', 'Service b fail', 1],
    ],
    [
      'a namespaced policy stays in its namespace',
      [services({ namespace: 'shop' })],
      [service('a'), service('b', { namespace: 'lab' })],
      ['Service a fail', 1],
    ],
    [
      'kube-system is not covered',
      [services()],
      [service('a', { namespace: 'kube-system' })],
      ['Service a not-covered', 0],
    ],
    [
      'a validation that reads the user is unknown, although it passes',
      [checking("request.userInfo.username != 'x'")],
      [service('a')],
      ['Service a unknown', 2],
    ],
    [
      'a condition that reads the user makes only a failure unknown',
      [services({ spec: byUser })],
      [service('a'), service('b', TEAM)],
      ['Service a unknown', 2],
    ],
    [
      'so does a variable that reads the user and guards every validation',
      [guarded('!variables.appliesToUser || ')],
      [service('a'), service('b', TEAM)],
      ['Service a unknown', 2],
    ],
    [
      'a variable that reads the user and guards nothing makes a pass unknown too',
      [guarded('variables.appliesToUser && ')],
      [service('b', TEAM)],
      ['Service b unknown', 2],
    ],
    [
      'a kind that it lacks is named',
      [requireTeam('team', ['services', ROLES])],
      [service('a', TEAM)],
      [`${ROLES} not-covered`, 0],
    ],
    [
      'a wildcard over everything judges Pods, and is named',
      [requireTeam('team', ['*.*'])],
      [pod('a'), service('b')],
      ['Pod a fail', '* not-covered', 1],
    ],
    [
      'a Pod is judged with the image of its spec, not the digest that runs',
      [
        requireTeam('team', ['pods', 'services'], {
          validation: { expression: "!object.spec.containers[0].image.endsWith(':latest')" },
        }),
      ],
      [pod('a')],
      ['Pod a fail', 'services not-covered', 1],
    ],
  ])('%s', async (_, policies, objects, expected) => {
    expect(summarize(await audit(policies, objects))).toEqual(expected)
  })

  test.each([
    ['text', `not audited  ${ROLES}`],
    ['html', `${ROLES} are not audited for team`],
    ['csv', `${ROLES} are not audited for team`],
  ])('%s calls a kind that it lacks "not audited"', async (format, said) => {
    const { out, err } = await run([requireTeam('team', [ROLES])], [pod('a')], '-o', format)
    expect(out + err).toContain(said)
  })

  test('Pods and their template give one finding, and a workload without Pods its own', async () => {
    const owned = (kind: string, name: string) => ({ owner: ['apps/v1', kind, name] as const })
    const autogen = { podControllers: { controllers: ['deployments', 'replicasets'] } }
    const { clusters } = await audit(
      [requireTeam('team', ['pods'], { spec: { autogen } })],
      [
        pod('web-1-a', owned('ReplicaSet', 'web-1')),
        pod('web-1-b', owned('ReplicaSet', 'web-1')),
        stored('apps/v1', 'ReplicaSet', 'web-1', owned('Deployment', 'web'), template),
        stored('apps/v1', 'Deployment', 'web', {}, template),
        stored('apps/v1', 'Deployment', 'idle', owned('Operator', 'shop'), template),
      ],
    )
    const finding = { type: 'fail', policyKind: 'ValidatingPolicy', validationIndex: 1 }
    expect(clusters[0]?.workloads).toMatchObject([
      { name: 'idle', findings: [{ ...finding, pods: [] }] },
      { name: 'web', findings: [{ ...finding, pods: ['web-1-a', 'web-1-b'] }] },
    ])
  })

  test.each([
    ['opts out', { spec: { evaluation: { background: { enabled: false } } } }, /background/],
    ['matches no creation', { operations: ['UPDATE', 'DELETE'] }, /does not match the creation/],
  ])('a policy that %s is named, and alone it is an error', async (_, options, why) => {
    const report = await audit([services(options), requireTeam('z', [ROLES])], [service('a'), role])
    expect(summarize(report)).toEqual(['ClusterRole admin fail', 1])
    expect(report.policies.find(({ key }) => key === 'team')?.skipped).toMatch(why)
    expect((await run([services(options)], [service('a'), pod('b')])).code).toBe(2)
  })

  test('a dump with nothing that a policy matches is refused', async () => {
    expect(await run([services()], [role])).toMatchObject({ code: 2, out: '' })
  })

  test.each<[string, object, (string | number)[]]>([
    ['the same policy has nothing new', services(), ['Service a fail', 0]],
    [
      'Deny makes a finding new',
      services({ spec: { validationActions: ['Deny'] } }),
      ['Service a fail new', 1],
    ],
    [
      'a denial of what the dump lacks is unknown',
      requireTeam('team', ['services', ROLES], { spec: { validationActions: ['Deny'] } }),
      ['Service a fail new', `${ROLES} unknown`, 2],
    ],
  ])('under --policies, %s', async (_, proposed, expected) => {
    const next = path.join(folder, 'next')
    await writePolicies(next, toTexts([proposed]))
    expect(summarize(await audit([services()], [service('a')], '--policies', next))).toEqual(
      expected,
    )
  })

  test.each(['text', 'json', 'yaml', 'csv', 'html', 'openreports', 'policyreport'])(
    '-o %s has the findings and what was not listed, and no value of a Secret',
    async (format) => {
      const quoting = (name: string, validation: object) =>
        requireTeam(name, ['secrets'], { validation })
      const policies = [
        requireTeam('team', [ROLES, 'services']),
        quoting('message', { message: 'written', messageExpression: 'string(object.data.key)' }),
        quoting('error', { expression: 'object.data[object.data.key] == ""' }),
      ]
      const secret = stored('v1', 'Secret', 'login', {}, { data: { key: 'aHVudGVyMg' } })
      const { code, out, err } = await run(policies, [role, secret], '-o', format)
      expect(code, err).toBe(2)
      for (const text of ['admin', 'no team', 'login', 'written']) expect(out, err).toContain(text)
      expect(out + err).toContain('the dump has no such objects')
      expect(out + err).not.toContain('aHVudGVyMg')
    },
  )

  test('an image policy of the same name keeps its own result', async () => {
    const { metadata, spec } = requireTeam('team', ['pods'], { validation: { expression: 'true' } })
    const validationConfigurations = { required: false, mutateDigest: false, verifyDigest: false }
    const image = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ImageValidatingPolicy',
      metadata: { name: metadata.name },
      spec: {
        ...spec,
        validationConfigurations,
        attestors: [],
        matchImageReferences: [{ glob: '*' }],
      },
    }
    const { out, err } = await run(
      [image, requireTeam('team', ['pods'])],
      [pod('a')],
      '--output=openreports',
    )
    expect(parseAllDocuments(out)[0]?.toJS().results, err).toMatchObject([
      { result: 'fail', source: 'KyvernoValidatingPolicy', category: 'Ownership' },
      { result: 'pass', source: 'countersign' },
    ])
  })
})

describe('an API server', () => {
  const listable = (name: string, kind: string) => ({
    name,
    kind,
    namespaced: true,
    verbs: ['list'],
  })
  const versions = ['v2', 'v1'].map((version) => ({ groupVersion: `shop.test/${version}` }))
  const carts = { resources: [listable('carts', 'Cart'), { name: 'checks', verbs: ['create'] }] }
  const ANSWERS: Record<string, object> = {
    '/apis': { groups: [{ versions }, { versions: [{ groupVersion: 'down.test/v1' }] }] },
    '/api/v1': { resources: [listable('secrets', 'Secret'), listable('services', 'Service')] },
    '/apis/shop.test/v1': carts,
    '/apis/shop.test/v2': carts,
    '/apis/shop.test/v2/carts': {
      items: [{ metadata: storedMetadata('a') }],
      metadata: { continue: '2' },
    },
    '/apis/shop.test/v2/carts2': { items: [{ metadata: storedMetadata('b') }] },
    '/api/v1/namespaces/shop/services': { items: [{ metadata: storedMetadata('a') }] },
    '/api/v1/pods': { items: [] },
    '/api/v1/namespaces': { items: [storedNamespace('shop')] },
    '/apis/apps/v1/replicasets': { items: [] },
    '/apis/batch/v1/jobs': { items: [] },
  }
  const transport = async (address: string) => {
    const { pathname, searchParams } = new URL(address, 'https://api.test')
    const answer = ANSWERS[pathname + (searchParams.get('continue') ?? '')]
    return answer ? Response.json(answer) : status(pathname.includes('down') ? 503 : 403, 'no')
  }

  test.each<[string, string, (string | number)[], string?]>([
    ['every page is judged, in one version', 'carts.shop.test', ['Cart a fail', 'Cart b fail', 1]],
    [
      'a wildcard in one group is followed',
      '*.shop.test',
      ['Cart a fail', 'Cart b fail', 'checks.shop.test not-covered', 1],
    ],
    ['a CRD that is not installed has no objects', 'carts.none.test', [0]],
    ['a forbidden list is unknown', 'services', ['services unknown', 2]],
    ['a namespaced policy lists only its namespace', 'services', ['Service a fail', 1], 'shop'],
    ['forbidden Secrets are not covered', 'secrets', ['secrets not-covered', 0]],
    ['a group that is down is unknown', 'carts.down.test', ['carts.down.test unknown', 2]],
  ])('%s', async (_, resource, expected, namespace = '') => {
    const policy = requireTeam('team', [resource], namespace ? { namespace } : {})
    const { deployment } = await readDeployment(await writeProject([policy]))
    const { signal } = new AbortController()
    const connect = async () => new KubeClient(transport, signal)
    const targets = deployment.config.clusters.map((cluster) => ({ cluster, connect }))
    const platform = { env: {}, log: () => undefined, hash: nodeHash, maxBodyBytes: 1 }
    expect(summarize(await auditClusters(deployment, targets, { platform, signal }))).toEqual(
      expected,
    )
  })
})

test.each([
  ['audit', 'list'],
  ['events', 'get'],
])(
  'rbac --for %s may %s what policies match, in their namespace, and never Secrets',
  async (task, verb) => {
    const config = await writeProject([
      requireTeam('a', [ROLES, 'secrets', 'pods/exec']),
      requireTeam('b', ['*.*']),
      requireTeam('c', ['services'], { namespace: 'shop' }),
      requireTeam('d', ['nodes'], { operations: ['DELETE'] }),
      requireTeam('e', ['secrets.*']),
    ])
    const { out, err } = await countersign([
      'rbac',
      '--config',
      config,
      '--cluster=prod',
      '--for',
      task,
    ])
    const [{ rules }, own] = parseAllDocuments(out)
      .map((each) => each.toJS())
      .filter((each) => each.rules)
    const rule = (group: string, resource: string) => ({
      apiGroups: [group],
      resources: [resource],
      verbs: [verb],
    })
    expect(rules).toContainEqual(rule('rbac.authorization.k8s.io', 'clusterroles'))
    expect(JSON.stringify(rules)).not.toMatch(/secrets|services|nodes|exec|\*/)
    expect(own).toMatchObject({ metadata: { namespace: 'shop' }, rules: [rule('', 'services')] })
    expect(err.match(/policy \w/g)).toEqual(['policy a', 'policy b', 'policy e'])
  },
)
