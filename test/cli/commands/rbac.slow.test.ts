import { describe, expect, test } from 'vitest'
import { applying } from '#test/fakes/pod-mutations.ts'
import {
  eks,
  LOGIN,
  listRights,
  rbac,
  server,
  testGrants,
  testNoGrants,
  testRefusals,
  useFolder,
  withTasks,
} from './rbac-setup.ts'

useFolder()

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
    expect((await rbac(cluster, flags)).names).toEqual([
      ...names,
      ...['', '-label', '-pods'].flatMap((suffix) => [
        `ValidatingAdmissionPolicy countersign-break-glass${suffix}`,
        `ValidatingAdmissionPolicyBinding countersign-break-glass${suffix}`,
      ]),
    ])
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

  // A pruning apply of the webhooks deletes the admission policies that have this label.
  test("labels everything but somebody else's account and the break-glass policies", async () => {
    const { objects } = await rbac({}, '--for sync --service-account tools/ci')
    const unlabelled = objects.filter(
      ({ metadata }) => metadata.labels?.['countersign.dev/cluster'] !== 'prod',
    )
    expect(unlabelled.map(({ kind, metadata }) => `${kind} ${metadata.name}`)).toEqual([
      'ServiceAccount ci',
      ...Array(6).fill(
        expect.stringMatching(/^ValidatingAdmissionPolicy\w* countersign-break-glass/),
      ),
    ])
  })

  testRefusals([
    [{}, '', 'name the tasks with --for'],
    [{}, '--for api audit', 'must stand alone'],
    [{}, '--for pull-secrets events', 'must stand alone'],
    [{}, '--for pull-secrets', 'has no pullSecrets'],
    [{}, '--for audit --service-account a', 'expected namespace/name'],
    [{}, '--for replacements', 'has no verified list to refresh'],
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
      { platform: 'gke-autopilot' },
      '--for audit --service-account kube-system/a',
      'refuses writes',
    ],
    [{ platform: 'aks-automatic' }, '--for sync --test-namespace flux-system', 'refuses writes'],
  ])
})

describe('rbac with replacements', () => {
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
    expect([await listRights(withTasks({ audit: true })), names.length]).toEqual([[], 10])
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
  testGrants([
    ['namespaceObject', '* get namespaces. *'],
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
  ])

  testNoGrants([
    ['1', 'no policy reads from the cluster'],
    ["resource.List('v1', request.resource.resource, 'shop')", 'does not name the resource'],
    ["resource.List('*/v1', 'secrets', '')", 'does not name the resource'],
    ["resource.Get('v1', 'secrets', request.namespace, request.name)", 'would reveal the tokens'],
    [
      "resource.Get('v1', 'secrets', 'countersign-system', 'countersign-controller-token')",
      'would reveal the tokens',
    ],
  ])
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
