import { describe, expect, test } from 'vitest'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { object, pod, reported } from '../objects.ts'
import { about, binding, policy, scanned, yamlOf } from '../scanned.ts'

const labels = { env: 'prod' }
const production = object('Namespace', 'default', {}, { labels })
const inProduction = about(['*'], { namespaceSelector: { matchLabels: labels } })
const alice = { user: { username: 'alice', groups: [] } }
const notAlice = "request.userInfo.username != 'alice'"
const claim = object('PersistentVolumeClaim', 'data', {
  spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
})
const ingress = object('Ingress', 'web', {
  spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
})
const asDefault = (prefix: string) => ({
  annotations: { [`${prefix}.kubernetes.io/is-default-class`]: 'true' },
})
const labelling = (spec: object) => [
  {
    apiVersion: 'admissionregistration.k8s.io/v1beta1',
    kind: 'MutatingAdmissionPolicy',
    metadata: { name: 'm' },
    spec: {
      matchConstraints: {
        resourceRules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
      },
      reinvocationPolicy: 'Never',
      mutations: [
        {
          patchType: 'ApplyConfiguration',
          applyConfiguration: {
            expression: "Object{metadata: Object.metadata{labels: {'a': 'b'}}}",
          },
        },
      ],
      ...spec,
    },
  },
  {
    apiVersion: 'admissionregistration.k8s.io/v1beta1',
    kind: 'MutatingAdmissionPolicyBinding',
    metadata: { name: 'm' },
    spec: { policyName: 'm' },
  },
  policy('p', '!has(object.metadata.labels)'),
]

interface Row {
  name: string
  policies: object[]
  manifest?: object
  /** Given in both scans. */
  known?: Partial<ScanInput>
  /** What the first scan lacks. */
  objects?: object[]
  more?: Partial<ScanInput>
  says: string
}

/** In each, a scan that guessed would pass what the cluster refuses. */
const ROWS: Row[] = [
  {
    name: 'a label that only the old object has',
    policies: [policy('p', 'false', about(['*'], { objectSelector: { matchLabels: labels } }))],
    known: { operation: 'UPDATE' },
    more: { old: [{ name: 'old.yaml', text: yamlOf(pod({}, {}, { labels })) }] },
    says: '--old',
  },
  {
    name: 'the labels that a namespaceSelector needs',
    policies: [policy('p', 'false', inProduction)],
    objects: [production],
    says: 'give its Namespace',
  },
  ...[
    "!('env' in namespaceObject.metadata.labels)",
    '!has(namespaceObject.metadata.labels.env)',
    "namespaceObject.metadata.labels[?'env'].orValue('') == ''",
    'size(namespaceObject.metadata.labels) == 1',
    "namespaceObject.metadata.labels.all(key, key != 'env')",
    "namespaceObject.metadata.labels == {'kubernetes.io/metadata.name': 'default'}",
  ].map((check) => ({
    name: check,
    policies: [policy('p', check)],
    objects: [production],
    says: 'give its Namespace',
  })),
  { name: 'the user', policies: [policy('p', notAlice)], more: alice, says: '--user' },
  {
    name: 'the user in a match condition',
    policies: [
      policy('p', 'false', { matchConditions: [{ name: 'a', expression: `!(${notAlice})` }] }),
    ],
    more: alice,
    says: '--user',
  },
  {
    name: 'what the user may do',
    policies: [policy('p', "!authorizer.group('').resource('pods').check('delete').allowed()")],
    known: alice,
    objects: [
      object('ClusterRole', 'all', {
        rules: [{ apiGroups: [''], resources: ['*'], verbs: ['*'] }],
      }),
      object('ClusterRoleBinding', 'all', {
        roleRef: { kind: 'ClusterRole', name: 'all' },
        subjects: [{ kind: 'User', name: 'alice' }],
      }),
    ],
    says: 'give the roles',
  },
  {
    name: 'params that may be missing',
    policies: [
      policy('p', "params.data.open == 'yes'", {
        paramKind: { apiVersion: 'v1', kind: 'ConfigMap' },
      }),
      binding('p', { paramRef: { name: 'gate', parameterNotFoundAction: 'Allow' } }),
    ],
    objects: [object('ConfigMap', 'gate', { data: { open: 'no' } })],
    says: 'ConfigMap "gate"',
  },
  {
    name: 'the default StorageClass',
    manifest: claim,
    policies: [policy('p', "object.spec.?storageClassName.orValue('') != 'slow'")],
    objects: [
      object(
        'StorageClass',
        'slow',
        { provisioner: 'example.com/disk' },
        asDefault('storageclass'),
      ),
    ],
    says: 'default StorageClass',
  },
  {
    name: 'the default IngressClass',
    manifest: ingress,
    policies: [policy('p', '!has(object.spec.ingressClassName)')],
    objects: [
      object(
        'IngressClass',
        'public',
        { spec: { controller: 'example.com/a' } },
        asDefault('ingressclass'),
      ),
    ],
    says: 'default IngressClass',
  },
  {
    name: 'the default priority',
    policies: [policy('p', 'object.spec.priority < 10')],
    objects: [object('PriorityClass', 'high', { value: 10, globalDefault: true })],
    says: 'default PriorityClass',
  },
  {
    name: 'the value of a PriorityClass',
    manifest: pod({ priorityClassName: 'high' }),
    policies: [policy('p', 'object.spec.priority < 10')],
    objects: [object('PriorityClass', 'high', { value: 10 })],
    says: 'PriorityClass high',
  },
  {
    name: 'what a RuntimeClass adds',
    manifest: pod({ runtimeClassName: 'vm' }),
    policies: [policy('p', '!has(object.spec.nodeSelector)')],
    objects: [
      object('RuntimeClass', 'vm', { handler: 'vm', scheduling: { nodeSelector: labels } }),
    ],
    says: 'RuntimeClass vm',
  },
  {
    name: 'the pull secrets of a ServiceAccount',
    policies: [policy('p', '!has(object.spec.imagePullSecrets)')],
    objects: [object('ServiceAccount', 'default', { imagePullSecrets: [{ name: 'a' }] })],
    says: 'ServiceAccount default/default',
  },
  {
    name: 'a mutation that depends on the user',
    policies: labelling({ matchConditions: [{ name: 'a', expression: `!(${notAlice})` }] }),
    more: alice,
    says: 'MutatingAdmissionPolicy',
  },
  {
    name: 'a mutation that depends on the default class',
    policies: labelling({
      matchConditions: [{ name: 'a', expression: 'has(object.spec.priorityClassName)' }],
    }),
    objects: [object('PriorityClass', 'usual', { value: 1, globalDefault: true })],
    says: "may change the object: it depends on the cluster's default PriorityClass",
  },
  ...[
    "JSONPatch{op: 'test', path: '/spec/priorityClassName', value: 'usual'}",
    "JSONPatch{op: 'copy', from: '/spec/priorityClassName', path: '/spec/hostname'}",
    "JSONPatch{op: 'replace', path: '/spec/priorityClassName', value: 'usual'}",
  ].map((operation) => ({
    name: `a patch that starts with ${operation}`,
    policies: labelling({
      mutations: [
        {
          patchType: 'JSONPatch',
          jsonPatch: {
            expression: `[${operation}, JSONPatch{op: 'add', path: '/metadata/labels', value: {'a': 'b'}}]`,
          },
        },
      ],
    }),
    objects: [object('PriorityClass', 'usual', { value: 1, globalDefault: true })],
    says: "may change the object: it depends on the cluster's default PriorityClass",
  })),
]

describe('what only a cluster knows is unknown until it is given', () => {
  test.each(ROWS)(
    '$name',
    async ({ policies, manifest = pod(), known, objects = [], more, says }) => {
      const without = await scanned(yamlOf(manifest), policies, known)
      expect(without).toMatchObject({
        exitCode: 2,
        faults: [],
        counts: { pass: 0, fail: 0, unknown: 1 },
      })
      expect(without.objects[0]?.findings[0]?.message).toContain(says)
      const given = await scanned(yamlOf(manifest, ...objects), policies, { ...known, ...more })
      expect(given.faults).toEqual([])
      expect(given.objects[0]?.verdict).toBe('fail')
    },
  )

  test.each([
    [{}, 'unknown'],
    [{ nodePort: 30_080 }, 'pass'],
  ])('the node port of %j is %s', async (port, verdict) => {
    const service = object('Service', 'web', {
      spec: { type: 'NodePort', ports: [{ port: 80, ...port }] },
    })
    const report = await scanned(yamlOf(service), [
      policy('p', 'object.spec.ports.all(p, p.nodePort < 32000)'),
    ])
    expect(report.objects).toMatchObject([{ verdict }])
  })
})

describe('what needs no guess is decided', () => {
  const byName = (operator: string, more = {}) =>
    about(['*'], {
      namespaceSelector: {
        ...more,
        matchExpressions: [
          { key: 'kubernetes.io/metadata.name', operator, values: ['kube-system'] },
        ],
      },
    })
  const variables = [{ name: 'user', expression: 'request.userInfo.username' }]
  test.each([
    [
      'a selector on the name of the namespace',
      [policy('p', 'false', byName('NotIn'))],
      ['fail p validations[0]'],
    ],
    [
      'a selector that the name rules out',
      [policy('p', 'false', byName('In', { matchLabels: labels }))],
      [],
    ],
    [
      'a binding that rules the object out',
      [
        policy('p', 'false', inProduction),
        binding('p', { matchResources: { objectSelector: { matchLabels: labels } } }),
      ],
      [],
    ],
    ['the name of the namespace', [policy('p', "namespaceObject.metadata.name == 'default'")], []],
    ['a branch that is not taken', [policy('p', `request.name == 'web' || ${notAlice}`)], []],
    [
      'a user that is only logged',
      [
        policy('p', 'true', {
          auditAnnotations: [{ key: 'a', valueExpression: 'request.userInfo.username' }],
        }),
      ],
      [],
    ],
    [
      'a check beside two that share an unknown variable',
      [policy('p', ["variables.user == 'a'", 'false', "variables.user != 'a'"], { variables })],
      ['fail p validations[1]', 'unknown p validations[0]', 'unknown p validations[2]'],
    ],
    ['a mutation that always runs', labelling({}), ['fail p validations[0]']],
  ])('%s', async (_, policies, expected) => {
    const report = await scanned(yamlOf(pod()), policies)
    expect([report.faults, reported(report)]).toEqual([[], expected])
  })

  test('a complete cluster has no default class unless one is given', async () => {
    const report = await scanned(
      yamlOf(claim),
      [policy('p', 'has(object.spec.storageClassName)'), binding('p')],
      { isComplete: true },
    )
    expect(reported(report)).toEqual(['fail p validations[0]'])
  })
})
