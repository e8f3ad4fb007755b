import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { applying } from '#test/fakes/pod-mutations.ts'
import { having, minimal } from '../config/parse-setup.ts'
import { countersign } from '../harness.ts'

const server = 'https://127.0.0.1:1'
const LOGIN = { server, tokenEnv: 'TOKEN' }
const eks = { cluster: 'prod', region: 'eu-west-1' }

const folder = await mkdtemp(path.join(tmpdir(), 'countersign-rbac-'))
afterAll(() => rm(folder, { recursive: true }))

/** `spec` is that of a ValidatingPolicy, or a whole policy. */
async function rbac(
  cluster: object,
  flags = '',
  spec: object = {},
  namespace?: string,
  config: object = {},
) {
  const file = path.join(folder, 'countersign.yaml')
  const rule = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }
  const policy = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: namespace ? 'NamespacedValidatingPolicy' : 'ValidatingPolicy',
    metadata: { name: 'p', namespace },
    spec: {
      matchConstraints: { resourceRules: [rule] },
      validations: [{ expression: 'true' }],
      ...spec,
    },
  }
  await mkdir(path.join(folder, 'policies'), { recursive: true })
  await writeFile(
    path.join(folder, 'policies/p.json'),
    JSON.stringify('kind' in spec ? spec : policy),
  )
  await writeFile(
    file,
    JSON.stringify({
      ...(having('clusters.0', { ...minimal.clusters[0], ...cluster }) as object),
      ...config,
    }),
  )
  const ran = await countersign([
    'rbac',
    '--config',
    file,
    '--cluster=prod',
    ...flags.split(' ').filter(Boolean),
  ])
  const objects = parseAllDocuments(ran.out).map((each) => each.toJS())
  const names = objects.map(
    ({ kind, metadata: { namespace, name } }) =>
      `${kind} ${namespace ? `${namespace}/` : ''}${name}`,
  )
  return { ...ran, objects, names, roles: objects.filter(({ rules }) => rules) }
}

describe('rbac', () => {
  test.each([
    [
      'a login with tokenEnv gets a token that lasts, outside kube-system',
      { controller: { ...LOGIN, audit: true } },
      '',
      [
        'Namespace countersign-system',
        'ServiceAccount countersign-system/countersign-controller',
        'Secret countersign-system/countersign-controller-token',
        'ClusterRole countersign-controller',
        'ClusterRoleBinding countersign-controller-system',
      ],
    ],
    [
      'a login to EKS gets no account',
      { controller: { server, eks, audit: true } },
      '',
      ['ClusterRole countersign-controller', 'ClusterRoleBinding countersign-controller'],
    ],
    [
      "a login of another name leaves the controller's alone",
      { controller: { server, eks, sync: true } },
      '--for audit --name ci --service-account tools/ci',
      [
        'ServiceAccount tools/ci',
        'Secret tools/ci-token',
        'ClusterRole ci',
        'ClusterRoleBinding ci',
      ],
    ],
  ])('%s', async (_, cluster, flags, names) => {
    expect((await rbac(cluster, flags)).names).toEqual(names)
  })

  test.each([
    ['for the controller', { controller: { ...LOGIN, sync: true } }, ''],
    ['for events', {}, '--for events'],
    [
      'for pull secrets',
      { cidrs: ['203.0.113.0/24'], pullSecrets: { ...LOGIN, namespaces: ['shop', 'lab'] } },
      '--for pull-secrets',
    ],
  ])('nothing is in kube-system %s', async (_, cluster, flags) => {
    expect(await rbac(cluster, flags)).toMatchObject({
      code: 0,
      out: expect.not.stringContaining('kube-system'),
    })
  })

  test("labels everything but an account in somebody else's namespace", async () => {
    const { objects } = await rbac({}, '--for sync --service-account tools/ci')
    const unlabelled = objects.filter(
      ({ metadata }) => metadata.labels?.['countersign.dev/cluster'] !== 'prod',
    )
    expect(unlabelled.map(({ kind }) => kind)).toEqual(['ServiceAccount'])
  })

  test('an audit only lists, as a group on EKS', async () => {
    const [role, binding] = (await rbac({ controller: { server, eks, audit: true } })).objects
    for (const { verbs } of role.rules) expect(verbs).toEqual(['list'])
    expect(binding.subjects).toMatchObject([{ kind: 'Group', name: 'countersign-controller' }])
  })

  test('a sync writes two objects by name, and Pods in one namespace', async () => {
    const { roles } = await rbac({ controller: { ...LOGIN, sync: true } }, '--test-namespace=empty')
    const [{ rules }, role] = roles
    expect(rules.filter(({ verbs }: { verbs: string[] }) => verbs.join() !== 'list')).toMatchObject(
      [
        { resourceNames: ['mutate.countersign.dev'] },
        { resourceNames: ['validate.countersign.dev'] },
      ],
    )
    expect(role).toMatchObject({
      metadata: { namespace: 'empty' },
      rules: [{ resources: ['pods'] }],
    })
  })

  test('the event sink gets a login of its own', async () => {
    const { names, out } = await rbac({ controller: { server, eks, sync: true } }, '--for=events')
    expect(names).toContain('ServiceAccount countersign-system/countersign-events')
    expect(out).not.toContain('webhookconfigurations')
  })

  const pullSecrets = { ...LOGIN, namespaces: ['countersign-system'] }
  test.each([
    [{}, '', 'name the tasks with --for'],
    [{}, '--for events sync', 'must stand alone'],
    [{}, '--for api audit', 'must stand alone'],
    [{}, '--for pull-secrets events', 'must stand alone'],
    [{}, '--for pull-secrets', 'has no pullSecrets'],
    [{}, '--for audit --service-account a', 'expected namespace/name'],
    [{}, '--for replacements', 'has no verified list to refresh'],
    [
      { replacements: {} },
      '--for audit --name countersign-verified',
      'belongs to the verified list',
    ],
    [
      { replacements: {} },
      '--for replacements --name verified-images',
      'belongs to the verified list',
    ],
    [
      { replacements: {} },
      '--for replacements --service-account countersign-system/verified-images',
      'belongs to the verified list',
    ],
    [{ replacements: { tags: true } }, '--for audit --name countersign-digests', 'digest map'],
    [
      { replacements: { tags: true }, kubernetes: '1.35' },
      '--for sync',
      'came with Kubernetes 1.36',
    ],
    [{}, '--for audit --name A', 'expected lower-case letters'],
    [
      { cidrs: ['203.0.113.0/24'], pullSecrets },
      '--for pull-secrets',
      'tokens of the other logins',
    ],
    [
      { platform: 'gke-autopilot' },
      '--for audit --service-account kube-system/a',
      'refuses writes',
    ],
    [{ platform: 'aks-automatic' }, '--for sync --test-namespace flux-system', 'refuses writes'],
  ])('refuses %j with "%s"', async (cluster, flags, message) => {
    expect(await rbac(cluster, flags)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining(message),
    })
  })
})

describe('rbac with replacements', () => {
  const withTasks = (tasks: object) => ({ replacements: {}, controller: { server, eks, ...tasks } })

  /** Each right but `list`, as `ROLE VERBS RESOURCES NAMES`. */
  async function listRights(cluster: object, flags = '') {
    const { roles } = await rbac(cluster, flags)
    return roles.flatMap(({ metadata: { namespace, name }, rules }) =>
      rules
        .filter(({ verbs }: { verbs: string[] }) => verbs.join() !== 'list')
        .map(
          ({
            apiGroups,
            resources,
            verbs,
            resourceNames = '*',
          }: Record<string, string[] | string>) =>
            `${namespace ?? name} ${verbs} ${resources}.${apiGroups} ${resourceNames}`,
        ),
    )
  }

  test('a refresh may update one role, within one API group, and has no right on webhooks', async () => {
    const cluster = withTasks({ replacements: true })
    expect(await listRights(cluster)).toEqual([
      'countersign-controller get,update clusterroles.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller get clusterrolebindings.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller-replacements * *.verified.countersign.dev *',
      'default create pods. *',
    ])
    const [refresh, audit] = [await rbac(cluster), await rbac(cluster, '--for audit')]
    expect(refresh.roles[0].rules).toEqual(expect.arrayContaining(audit.roles[0].rules))
    expect(refresh.out).not.toContain('admissionregistration')
  })

  test('the role of the list has no rules, and outlives the login', async () => {
    const { objects, err } = await rbac(withTasks({ sync: true }), '--for replacements --name ci')
    const labels = {
      'countersign.dev/cluster': 'prod',
      'countersign.dev/login': 'countersign-verified',
    }
    const [role, binding] = objects.slice(-2)
    expect(role).toMatchObject({
      kind: 'ClusterRole',
      metadata: { name: 'countersign-verified', labels },
    })
    expect(role).not.toHaveProperty('rules')
    expect(binding).toMatchObject({
      metadata: { name: 'countersign-verified', labels },
      roleRef: { name: 'countersign-verified' },
      subjects: [
        { kind: 'ServiceAccount', namespace: 'countersign-system', name: 'verified-images' },
      ],
    })
    expect(err).toContain('applying this restores it')
  })

  test('a sync may write the last configuration, and cannot add to the list', async () => {
    const rights = await listRights(withTasks({ sync: true }))
    expect(rights.filter((right) => /zzz|verified/.test(right))).toEqual([
      'countersign-controller get,create,patch,delete mutatingwebhookconfigurations.admissionregistration.k8s.io mutate.countersign.dev,zzz.mutate.countersign.dev',
      'countersign-controller get,delete clusterroles.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller get,delete clusterrolebindings.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller-replacements delete mutatingwebhookconfigurations.admissionregistration.k8s.io zzz.mutate.countersign.dev',
    ])
  })

  test('a login that syncs for somebody else is told that it cannot refresh', async () => {
    const { names, err } = await rbac({ replacements: {} }, '--for sync --name ci')
    expect(err).toContain('add replacements to --for')
    expect(names.join()).not.toContain('countersign-verified')
  })

  test('an audit gets no right on the list, and loses those of its earlier tasks', async () => {
    const { roles, names } = await rbac(withTasks({ audit: true }))
    expect(roles[1]).toMatchObject({
      metadata: { name: 'countersign-controller-replacements' },
      rules: [],
    })
    expect([await listRights(withTasks({ audit: true })), names.length]).toEqual([[], 4])
  })

  test('replacements.tags adds the digest map, and no right to write its policy', async () => {
    const plain = withTasks({ sync: true, replacements: true })
    const cluster = { ...plain, replacements: { tags: true } }
    const before = await listRights(plain)
    expect((await listRights(cluster)).filter((right) => !before.includes(right))).toEqual([
      'countersign-controller get clusterroles.rbac.authorization.k8s.io countersign-digests',
      'countersign-controller get mutatingadmissionpolicies,mutatingadmissionpolicybindings.admissionregistration.k8s.io countersign-digests',
      'countersign-controller get,update clusterroles.rbac.authorization.k8s.io countersign-digests',
    ])
    const objects = (await rbac(cluster)).objects.slice(-3)
    expect(objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual([
      'ClusterRole countersign-digests',
      'MutatingAdmissionPolicy countersign-digests',
      'MutatingAdmissionPolicyBinding countersign-digests',
    ])
    expect(objects[0]).not.toHaveProperty('rules')
    expect((await rbac(plain)).out).not.toContain('digests')
  })

  test.each(['events', 'api'])('the key changes nothing for %s', async (task) => {
    const { out } = await rbac({ controller: { server, eks, audit: true } }, `--for ${task}`)
    expect((await rbac(withTasks({ replacements: true }), `--for ${task}`)).out).toBe(out)
  })
})

describe('rbac --for api', () => {
  const variables = [
    { name: 'ns', expression: "'shop'" },
    { name: 'policies', expression: "resource.ToGVR('networking.k8s.io/v1', 'NetworkPolicy')" },
  ]

  /** Each right as `NAMESPACE VERB RESOURCE.GROUP NAME`. */
  async function listRights(call: string, namespace?: string) {
    const spec = { variables, validations: [{ expression: `dyn(${call}) != null` }] }
    const { code, err, roles } = await rbac({}, '--for api', spec, namespace)
    expect(code, err).toBe(0)
    const rights = roles.flatMap(({ metadata, rules }) =>
      rules.map(
        ({ apiGroups, resources, verbs, resourceNames = '*' }: Record<string, string[] | string>) =>
          `${metadata.namespace ?? '*'} ${verbs} ${resources}.${apiGroups} ${resourceNames}`,
      ),
    )
    return { rights, err }
  }

  test.each([
    ['namespaceObject', '* get namespaces. *'],
    ["resource.Get('v1', 'configmaps', 'shop', 'allowed')", 'shop get configmaps. allowed'],
    ["resource.get('v1', 'configmaps', variables.ns, request.name)", 'shop get configmaps. *'],
    [
      "resource.List('apps/v1', 'deployments', object.metadata.namespace)",
      '* list deployments.apps *',
    ],
    ["resource.List('v1', 'nodes', '', {'a': 'b'})", '* list nodes. *'],
    ["resource.List(variables.policies, 'shop')", 'shop list networkpolicies.networking.k8s.io *'],
    ["resource.Get(resource.ToGVR('v1', 'Service'), 'shop', 'web')", 'shop get services. web'],
    ["resource.Get('v1', 'secrets', 'shop', request.name)", 'shop get secrets. *'],
    ["resource.Get('v1', 'secrets', request.namespace, 'key')", '* get secrets. key'],
  ])('grants %s only %s', async (call, right) => {
    expect(await listRights(call)).toEqual({ rights: [right], err: '' })
  })

  test('grants a namespaced policy its own namespace', async () => {
    const { rights } = await listRights("resource.Get('v1', 'configmaps', 'allowed')", 'lab')
    expect(rights).toEqual(['lab get configmaps. allowed'])
  })

  test.each([
    ['1', 'no policy reads from the cluster'],
    ["resource.List('v1', request.resource.resource, 'shop')", 'does not name the resource'],
    ["resource.List('v1', '*', 'shop')", 'does not name the resource'],
    ["resource.List('*/v1', 'secrets', '')", 'does not name the resource'],
    ["resource.List('v1', 'secrets', '')", 'would reveal the tokens'],
    ["resource.Get('v1', 'secrets', request.namespace, request.name)", 'would reveal the tokens'],
    [
      "resource.Get('v1', 'secrets', 'countersign-system', 'countersign-controller-token')",
      'would reveal the tokens',
    ],
  ])('grants nothing for %s, and says why', async (call, why) => {
    expect(await listRights(call)).toEqual({ rights: [], err: expect.stringContaining(why) })
  })
})

describe('rbac with a MutatingPolicy', () => {
  const on = (group: string, resource: string) =>
    applying('p', 'Object{}', {}, { apiGroups: [group], resources: [resource] })
  const get = {
    apiGroups: ['apiextensions.k8s.io'],
    resources: ['customresourcedefinitions'],
    verbs: ['get'],
  }

  test.each([
    ['a built-in kind needs no CRD', on('apps', 'deployments'), []],
    [
      'a custom kind needs its CRD',
      on('example.com', 'widgets'),
      [{ ...get, resourceNames: ['widgets.example.com'] }],
    ],
    ['a wildcard may need any CRD', on('example.com', '*'), [get]],
  ])('%s', async (_, policy, rules) => {
    const { roles } = await rbac({ api: LOGIN }, '--for api', policy)
    expect(roles.map((role) => role.rules)).toEqual([rules])
  })

  test('an audit gets no right on what it matches', async () => {
    const { code, out } = await rbac({}, '--for audit', on('example.com', 'widgets'))
    expect([code, out.includes('widgets')]).toEqual([0, false])
  })
})

describe('the role for those who read reports', () => {
  const noReports = { events: { sinks: [{ kind: 'kubernetes', reports: 'none' }] } }

  test.each<[string, string, object, string[]]>([
    ['comes with the audit that writes them', 'audit reports', {}, ['controller']],
    ['comes with the event sink', 'events', {}, ['events']],
    ['is left out for an audit that writes none', 'audit', {}, []],
    ['is left out for a sink that writes none', 'events', noReports, []],
  ])('%s', async (_, tasks, config, logins) => {
    const { code, err, objects } = await rbac(
      'events' in config ? { events: LOGIN } : {},
      `--for ${tasks}`,
      {},
      undefined,
      config,
    )
    expect(code, err).toBe(0)
    const verbs = ['get', 'list', 'watch']
    expect(objects.filter(({ metadata }) => metadata.name.includes('readers'))).toEqual(
      logins.map((login) => ({
        apiVersion: 'rbac.authorization.k8s.io/v1',
        kind: 'ClusterRole',
        metadata: {
          name: `countersign-${login}-report-readers`,
          labels: {
            'app.kubernetes.io/managed-by': 'countersign',
            'countersign.dev/cluster': 'prod',
            'countersign.dev/login': `countersign-${login}`,
            'rbac.authorization.k8s.io/aggregate-to-admin': 'true',
            'rbac.authorization.k8s.io/aggregate-to-edit': 'true',
          },
        },
        rules: expect.arrayContaining([
          { apiGroups: ['openreports.io'], resources: ['reports'], verbs },
          { apiGroups: ['wgpolicyk8s.io'], resources: ['policyreports'], verbs },
        ]),
      })),
    )
  })
})
