import { describe, expect, test } from 'vitest'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { constraint, generated, OPTIONS, widgets } from './generate-setup.ts'
import { compiled, NOT_REQUIRED, POD_RULE } from './policies.ts'

describe('generateWebhooks', () => {
  describe('the worked examples', () => {
    const PODS = {
      apiGroups: [''],
      apiVersions: ['v1'],
      operations: ['CREATE'],
      resources: ['pods'],
    }
    const spec = { matchConstraints: { resourceRules: [PODS] } }
    const timeout = { ...spec, webhookConfiguration: { timeoutSeconds: 20 } }

    test('a timeout is on both', async () => {
      const { mutating, validating } = await generated([{ spec: timeout }], {
        baseName: 'kyverno.svc',
      })
      expect([mutating[0]?.timeoutSeconds, validating[0]?.timeoutSeconds]).toEqual([20, 20])
      expect(mutating[0]?.name).toBe('ivpol.mutate.kyverno.svc-fail-finegrained-p')
    })

    test('basic stands before fine-grained', async () => {
      const documents = [
        { name: 'fine', spec: timeout },
        { name: 'basic', spec },
      ]
      const { validating } = await generated(documents, { baseName: 'kyverno.svc' })
      expect(validating.map(({ name }) => name)).toEqual([
        'ivpol.validate.kyverno.svc-fail',
        'ivpol.validate.kyverno.svc-fail-finegrained-fine',
      ])
    })

    test('subresources beside Pods are one rule, as they are listed', async () => {
      const resources = ['pods', 'pods/ephemeralcontainers']
      const rule = { ...PODS, operations: ['CREATE', 'UPDATE'], resources }
      const { validating } = await generated([
        { spec: { matchConstraints: { resourceRules: [rule] } } },
      ])
      expect(validating[0]?.rules[0]).toEqual({ ...rule, scope: '*' })
    })
  })

  test.each([
    {
      name: 'everything',
      rule: { apiGroups: ['*'], resources: ['*'] },
      bound: ['*: * (Namespaced)', ': namespaces (*)'],
    },
    {
      name: 'what is in no namespace',
      rule: { resources: ['nodes'] },
      bound: [': nodes (Namespaced)'],
    },
    { name: 'namespaces', rule: { resources: ['namespaces'] }, bound: [': namespaces (*)'] },
    {
      name: 'all subresources',
      rule: { apiGroups: ['*'], resources: ['*/*'] },
      bound: ['*: */* (Namespaced)', ': namespaces/* (*)'],
    },
    {
      name: 'namespaces and nodes',
      rule: { resources: ['nodes', 'namespaces', 'namespaces/status'] },
      bound: [': nodes (Namespaced)', ': namespaces,namespaces/status (*)'],
    },
    {
      name: 'everything of another group',
      rule: { apiGroups: ['example.com'], resources: ['*'] },
      bound: ['example.com: * (Namespaced)'],
    },
    { name: 'Pods', rule: {}, bound: [': pods (*)'] },
    {
      name: 'what is in no namespace, by scope',
      rule: { apiGroups: ['*'], resources: ['*'], scope: 'Cluster' },
      bound: [': namespaces (Cluster)'],
    },
  ])(
    'a namespaced policy about $name has nothing outside of namespaces wait for it but its own Namespace',
    async ({ rule, bound }) => {
      const spec = {
        ...NOT_REQUIRED,
        matchConstraints: { resourceRules: [{ ...POD_RULE, ...rule }] },
        autogen: { podControllers: { controllers: [] } },
      }
      const { validating } = await generated([{ spec }, { name: 'q', namespace: 'team-a', spec }])
      const texts = validating.map(({ rules }) =>
        rules.map(
          ({ apiGroups, resources, scope }) =>
            `${apiGroups.join()}: ${resources.join()} (${scope})`,
        ),
      )
      expect(texts[0]).toHaveLength(1)
      expect(texts[1]?.sort()).toEqual(bound.sort())
    },
  )

  test.each([
    {
      name: 'a namespace selector',
      constraints: constraint({ namespaceSelector: { matchLabels: { e: 'p' } } }),
      autogen: true,
    },
    {
      name: 'an empty object selector',
      constraints: constraint({ objectSelector: {} }),
      autogen: true,
    },
    {
      name: 'an object selector',
      constraints: constraint({ objectSelector: { matchLabels: { a: 'b' } } }),
      autogen: false,
    },
    {
      name: 'ephemeral containers beside pods',
      constraints: constraint({}, { resources: ['pods', 'pods/ephemeralcontainers'] }),
      autogen: true,
    },
    {
      name: 'two rules',
      constraints: { resourceRules: [POD_RULE, { ...POD_RULE, operations: ['DELETE'] }] },
      autogen: false,
    },
    { name: 'names', constraints: constraint({}, { resourceNames: ['x'] }), autogen: false },
    {
      name: 'excluded rules',
      constraints: constraint({ excludeResourceRules: [{ ...POD_RULE, resourceNames: ['x'] }] }),
      autogen: false,
    },
    { name: 'every version', constraints: constraint({}, { apiVersions: ['*'] }), autogen: false },
  ])('controllers with $name: $autogen', async ({ constraints, autogen }) => {
    const { validating } = await generated([{ spec: { matchConstraints: constraints } }])
    expect(validating[0]?.rules.some(({ apiGroups }) => apiGroups.includes('apps'))).toBe(autogen)
  })

  test.each([
    {
      name: 'versions of one resource',
      a: widgets(),
      b: widgets({ apiVersions: ['v2'] }),
      shared: false,
    },
    {
      name: 'one version and all',
      a: widgets(),
      b: widgets({ apiVersions: ['*'] }),
      shared: false,
    },
    {
      name: 'groups of one resource',
      a: widgets({ apiGroups: [''], resources: ['events'] }),
      b: widgets({ apiGroups: ['events.k8s.io'], resources: ['events'] }),
      shared: false,
    },
    { name: 'the same version', a: widgets(), b: widgets(), shared: true },
    {
      name: 'other operations',
      a: widgets({ operations: ['CREATE'] }),
      b: widgets({ operations: ['DELETE'], apiVersions: ['v2'] }),
      shared: true,
    },
    {
      name: 'other resources',
      a: widgets(),
      b: widgets({ apiVersions: ['v2'], resources: ['gadgets'] }),
      shared: true,
    },
    {
      name: 'Pods beside everything',
      a: {},
      b: widgets({ apiGroups: ['*'], apiVersions: ['*'], resources: ['*'] }),
      shared: true,
    },
  ])(
    'policies that want $name are in one webhook only where neither keeps the API server from converting for the other: $shared',
    async ({ a, b, shared }) => {
      const { validating, mutating } = await generated([
        { name: 'a', spec: a },
        { name: 'b', spec: b },
      ])
      for (const webhooks of [validating, mutating]) {
        expect(webhooks.length === 1).toBe(shared)
        const paths = webhooks.map(({ clientConfig }) => clientConfig.url?.split('ate/')[1])
        expect(paths.flatMap((path) => path?.split('/') ?? []).sort()).toEqual(['a', 'b'])
      }
    },
  )

  test('those that want the same version share a webhook, whoever else there is', async () => {
    const named = (names: string[], spec: Record<string, unknown>) =>
      names.map((name) => ({ name, spec }))
    const documents = [
      ...named(['a', 'd'], widgets()),
      ...named(['b', 'c'], widgets({ apiVersions: ['v2'] })),
      ...named(['everything'], widgets({ apiGroups: ['*'], apiVersions: ['*'], resources: ['*'] })),
    ]
    const paths = ({ validating }: { validating: Webhook[] }) =>
      validating.map(({ clientConfig }) => clientConfig.url?.split('/validate/')[1]).sort()
    const all = await generated(documents)
    expect(paths(all)).toEqual(['a/d', 'b/c', 'everything'])
    const names = ({ validating }: { validating: Webhook[] }) => validating.map(({ name }) => name)
    const more = await generated([...documents, { name: 'z', spec: widgets() }])
    expect(names(more)).toEqual(names(all))
  })

  test('a group with both failure policies has two webhooks that each call their own policies', async () => {
    const { validating, mutating } = await generated(
      [{ name: 'a' }, { name: 'b', spec: { failurePolicy: 'Ignore' } }, { name: 'c' }],
      { baseName: 'kyverno.svc' },
    )
    expect(
      validating.map(({ name, failurePolicy, clientConfig }) => [
        name,
        failurePolicy,
        clientConfig.url,
      ]),
    ).toEqual([
      [
        'ivpol.validate.kyverno.svc-fail',
        'Fail',
        'https://admission.example.com/v1/prod/token/ivpol/validate/a/c',
      ],
      [
        'ivpol.validate.kyverno.svc-ignore',
        'Ignore',
        'https://admission.example.com/v1/prod/token/ivpol/validate/b',
      ],
    ])
    expect(mutating).toHaveLength(2)
  })

  test.each([
    { onMissing: 'verify' as const, paths: ['a'] },
    // Whatever mutate is not called for has no seal, and validate would deny all of it.
    { onMissing: 'deny' as const, paths: ['a/b'] },
  ])(
    'policies that pin nothing are called in the mutate phase where validate takes nothing but seals: $onMissing',
    async ({ onMissing, paths }) => {
      const { mutating } = await generated(
        [{ name: 'a' }, { name: 'b', spec: { validationConfigurations: { mutateDigest: false } } }],
        { onMissing },
      )
      const found = mutating.map(({ clientConfig }) => clientConfig.url?.split('/mutate/')[1])
      expect(found).toEqual(paths)
    },
  )

  test('only policies that have digests pinned are called in the mutate phase', async () => {
    const policies = await compiled(
      { name: 'a' },
      { name: 'b', spec: { validationConfigurations: { mutateDigest: false } } },
    )
    const { mutating, validating } = await generateWebhooks(policies, OPTIONS)
    expect(mutating.webhooks[0]?.clientConfig.url).toMatch(/\/ivpol\/mutate\/a$/)
    expect(validating.webhooks[0]?.clientConfig.url).toMatch(/\/ivpol\/validate\/a\/b$/)
  })

  test('a forced Ignore wins over policies, and the bootstrap condition is on what fails closed only', async () => {
    const documents = [{ name: 'a' }, { name: 'b', spec: { failurePolicy: 'Ignore' } }]
    const forced = await generated(documents, { forceIgnore: true, baseName: 'kyverno.svc' })
    expect(forced.mutating.map(({ name, failurePolicy }) => [name, failurePolicy])).toEqual([
      ['ivpol.mutate.kyverno.svc-ignore', 'Ignore'],
    ])
    const started = await generated(documents, { excludeBootstrap: true })
    expect(
      started.validating.map(({ matchConditions }) => matchConditions?.map(({ name }) => name)),
    ).toEqual([['exclude-bootstrap-resources'], undefined])
  })

  test.each([
    { timeouts: {}, mutate: 10, validate: 10 },
    { timeouts: { mutateSeconds: 12, validateSeconds: 5 }, mutate: 12, validate: 5 },
    { timeouts: { mutateSeconds: 120, validateSeconds: 0 }, mutate: 30, validate: 1 },
  ])(
    'timeouts are those of the cluster, 1 to 30: $timeouts',
    async ({ timeouts, mutate, validate }) => {
      const { mutating, validating } = await generated([{}], { timeouts })
      expect([mutating[0]?.timeoutSeconds, validating[0]?.timeoutSeconds]).toEqual([
        mutate,
        validate,
      ])
    },
  )

  test('a Service is called at its path, and a Service of Kyverno at the path alone', async () => {
    const target = { kind: 'service' as const, namespace: 'kyverno', name: 'kyverno-svc' }
    const { validating } = await generated([{ name: 'a' }], {
      target,
      caBundle: btoa('-----BEGIN CERTIFICATE-----'),
    })
    expect(validating[0]?.clientConfig).toEqual({
      service: { namespace: 'kyverno', name: 'kyverno-svc', path: '/ivpol/validate/a', port: 443 },
      caBundle: btoa('-----BEGIN CERTIFICATE-----'),
    })
  })
})
