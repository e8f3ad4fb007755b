import { describe, expect, test } from 'vitest'
import { createDefinition } from '#shared/tools/scan/cluster/custom-kinds.ts'
import { object, pod, reported } from './objects.ts'
import { about, policy, scanned, validatingPolicy, yamlOf } from './scanned.ts'

const GOOD = policy('good', 'true')
const IN_SHOP = { name: 'a', namespace: 'shop' }
const custom = (kind: string, metadata: object = IN_SHOP, apiVersion = 'example.com/v1') => ({
  apiVersion,
  kind,
  metadata,
  spec: { size: 1 },
})
const naming = (resource: string, rule: object = {}) => ({
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: ['example.com'],
        apiVersions: ['v1'],
        operations: ['CREATE'],
        resources: [resource],
        ...rule,
      },
    ],
  },
})
const WIDGETS = createDefinition({
  group: 'example.com',
  kind: 'Widget',
  plural: 'widgets',
  scope: 'Namespaced',
  versions: ['v1'],
})

describe('a custom resource without its CRD', () => {
  test.each([
    ['Widget', 'widgets', 'fail'],
    ['Gateway', 'gateways', 'fail'],
    ['Registry', 'registries', 'fail'],
    ['Prometheus', 'prometheuses', 'fail'],
    ['Redis', 'redis', 'fail'],
    ['LinkDefinition', 'link-definitions', 'fail'],
    ['Index', 'indices', 'unknown'],
    ['Person', 'people', 'unknown'],
    ['Gateway', 'gatewayclasses', 'skip'],
    ['Widget', 'gadgets', 'skip'],
  ])(
    'of kind %s gets from a failing policy for %s the verdict %s',
    async (kind, resource, verdict) => {
      for (const create of [policy, validatingPolicy]) {
        const report = await scanned(yamlOf(custom(kind)), [
          create('p', 'object.spec.size > 1', naming(resource)),
        ])
        expect(report).toMatchObject({ faults: [], objects: [{ verdict }] })
      }
    },
  )

  const bare = custom('Widget', { name: 'a' })
  const scoped = (scope: string) => naming('*', { scope })
  test.each([
    ['passes a check that holds', custom('Widget'), 'object.spec.size == 1', {}, 'pass'],
    ['fails whatever its scope is', bare, 'has(object.spec.owner)', {}, 'fail'],
    [
      'is namespaced if it names a namespace',
      custom('Widget'),
      'false',
      scoped('Namespaced'),
      'fail',
    ],
    ['may be namespaced if it names none', bare, 'false', scoped('Namespaced'), 'unknown'],
    ['may be cluster-scoped if it names none', bare, 'false', scoped('Cluster'), 'unknown'],
    [
      'may have got its namespace from Kustomize',
      custom('ClusterWidget'),
      'false',
      scoped('Cluster'),
      'unknown',
    ],
    [
      'has the scope that a rule gives its name',
      custom('Widget'),
      'false',
      naming('widgets', { scope: 'Cluster' }),
      'fail',
    ],
    [
      'is not surely in the default namespace',
      bare,
      "object.metadata.?namespace.orValue('') != 'default'",
      {},
      'unknown',
    ],
    [
      'may get a default for a missing field',
      custom('Widget'),
      'object.spec.interval > 0',
      {},
      'unknown',
    ],
    [
      'may be converted for a policy',
      custom('Widget'),
      'true',
      naming('widgets', { apiVersions: ['v2'] }),
      'unknown',
    ],
    ['needs a valid name', custom('Widget', { name: 'A b' }), 'true', {}, 'fail'],
  ])('%s', async (_, manifest, check, spec, verdict) => {
    const report = await scanned(yamlOf(manifest), [policy('p', check, spec)])
    expect(report).toMatchObject({ faults: [], objects: [{ verdict }] })
  })

  const MISSING = 'object.spec.interval > 0'
  const failing = (message: object) => ({ validations: [{ expression: 'false', ...message }] })
  const KINDS = [
    ['ValidatingAdmissionPolicy', policy],
    ['ValidatingPolicy', validatingPolicy],
  ] as const
  describe.each(KINDS)('under a %s', (_, create) => {
    test.each([
      ['fails if the message says "no such key: "', failing({ message: 'no such key: owner' })],
      [
        'fails if only the messageExpression reads a missing field',
        failing({ messageExpression: 'string(object.spec.interval)' }),
      ],
      [
        'fails if another error quotes "no such key: "',
        {
          validations: [
            { expression: "object.spec.size > int(duration(object.kind + 'no such key: '))" },
          ],
        },
      ],
    ])('%s', async (_, spec) => {
      const policies = [create('p', 'true', { ...naming('widgets'), ...spec })]
      const report = await scanned(yamlOf(custom('Widget')), policies)
      expect(report).toMatchObject({ exitCode: 1, faults: [], objects: [{ verdict: 'fail' }] })
    })

    test.each([
      ['a validation', MISSING, {}],
      ['a variable', 'variables.isSet', { variables: [{ name: 'isSet', expression: MISSING }] }],
      ['a match condition', 'true', { matchConditions: [{ name: 'c', expression: MISSING }] }],
      [
        'an audit annotation',
        'true',
        { auditAnnotations: [{ key: 'k', valueExpression: 'string(object.spec.interval)' }] },
      ],
    ])('is unknown if %s reads a missing field', async (_, check, spec) => {
      const policies = [create('p', check, { ...naming('widgets'), ...spec })]
      const report = await scanned(yamlOf(custom('Widget')), policies)
      expect(report).toMatchObject({ exitCode: 2, faults: [], objects: [{ verdict: 'unknown' }] })
    })
  })

  const mutations = (expression: string) => [{ patchType: 'JSONPatch', jsonPatch: { expression } }]
  const mutating = (spec: object) => [
    GOOD,
    {
      apiVersion: 'admissionregistration.k8s.io/v1beta1',
      kind: 'MutatingAdmissionPolicy',
      metadata: { name: 'm' },
      spec: { ...naming('widgets'), reinvocationPolicy: 'Never', ...spec },
    },
    {
      apiVersion: 'admissionregistration.k8s.io/v1beta1',
      kind: 'MutatingAdmissionPolicyBinding',
      metadata: { name: 'm' },
      spec: { policyName: 'm' },
    },
  ]
  const imagePolicy = (images: string) => ({
    ...validatingPolicy('p', 'true', {
      ...naming('widgets'),
      images: [{ name: 'own', expression: images }],
      attestors: [],
    }),
    kind: 'ImageValidatingPolicy',
  })
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'e' },
    spec: {
      policyRefs: [{ kind: 'ValidatingPolicy', name: 'p' }],
      matchConditions: [{ name: 'c', expression: MISSING }],
    },
  }
  test.each([
    [
      'a mutation',
      mutating({
        mutations: mutations(
          "[JSONPatch{op: 'add', path: '/spec/a', value: object.spec.interval}]",
        ),
      }),
    ],
    ['the images of an image policy', [imagePolicy('[string(object.spec.image)]')]],
    ['an exception', [validatingPolicy('p', 'true', naming('widgets')), exception]],
  ])('is unknown if a missing field is read by %s', async (_, policies) => {
    const report = await scanned(yamlOf(custom('Widget')), policies)
    expect(report).toMatchObject({ exitCode: 2, faults: [] })
    expect(report.objects[0]?.findings).toMatchObject([
      { verdict: 'unknown', message: expect.stringContaining('depends on the defaults') },
    ])
  })

  test('is compared with its old version', async () => {
    const old = [
      { name: 'old.yaml', text: yamlOf(custom('Widget', IN_SHOP, 'example.com/v1beta1')) },
    ]
    const report = await scanned(
      yamlOf(custom('Widget')),
      [policy('p', 'oldObject.spec.size == 1')],
      { old },
    )
    expect(report).toMatchObject({ exitCode: 0, counts: { pass: 1 } })
  })

  test('shares one notice with all others, even if a built-in kind has its name', async () => {
    const all = [
      custom('Widget'),
      custom('ServiceAccount'),
      custom('StatefulSet', IN_SHOP, 'apps.kruise.io/v1'),
      custom('HTTPRoute', IN_SHOP, 'gateway.networking.k8s.io/v1'),
      custom('Widget', IN_SHOP, 'networking.x-k8s.io/v1'),
    ]
    const { exitCode, notices } = await scanned(yamlOf(...all), [GOOD])
    expect(exitCode).toBe(0)
    expect(
      notices.filter(({ message }) => message.includes('CustomResourceDefinition')),
    ).toMatchObject([
      {
        type: 'assumed',
        message: expect.stringMatching(/httproutes.*serviceaccounts.*statefulsets.*widgets/),
      },
    ])
  })

  test('is an error in a complete cluster, whose hint spares the built-in kind', async () => {
    const text = yamlOf(custom('Pod'), pod())
    const library = {
      libraries: [{ name: 'l.yaml', text: yamlOf(policy('p', 'false', about(['pods']))) }],
      isComplete: true,
    }
    expect((await scanned(text, [], library)).faults).toMatchObject([
      { message: expect.stringMatching(/--skip-kind Pod\.example\.com$/) },
    ])
    const report = await scanned(text, [], { ...library, skipKinds: ['Pod.example.com'] })
    expect([report.faults, reported(report)]).toEqual([[], ['fail p validations[0]']])
  })
})

test.each([
  ['v1', 'Deployment'],
  ['app/v1', 'Deployment'],
  ['apps/v1beta1', 'Deployment'],
  ['apps.k8s.io/v1', 'Deployment'],
  ['extensions/v1beta1', 'Ingress'],
  ['networking.k8s.io/v1beta1', 'Ingress'],
  ['networking.k8s.io/v1', 'Ingres'],
  ['networking.k8s.oi/v1', 'Ingress'],
  ['networking.kubernetes.io/v1', 'NetworkPolicy'],
  ['rbac.authorization.io/v1', 'Role'],
  ['rbac.authorization.k8s.io', 'Role'],
  ['settings.k8s.io/v1alpha1', 'PodPreset'],
  ['policies.kyverno.oi/v1', 'ImageValidatingPolicy'],
  ['example.com/v2', 'Widget'],
  ['example.com/v1', 'Wigdet'],
])('%s %s is no custom resource, and no hint offers to skip it', async (apiVersion, kind) => {
  const text = yamlOf(object('ConfigMap', 'a'), custom(kind, IN_SHOP, apiVersion))
  expect((await scanned(text, [GOOD, WIDGETS])).faults).toMatchObject([
    { message: expect.stringMatching(/^no matches for kind.*still served$/) },
  ])
})
