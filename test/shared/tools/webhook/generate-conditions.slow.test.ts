import { describe, expect, test } from 'vitest'
import { CONDITION, constraint, generated, widgets } from './generate-setup.ts'
import { NOT_REQUIRED, POD_RULE } from './policies.ts'

describe('generateWebhooks', () => {
  describe('match conditions', () => {
    const many = (count: number) =>
      Array.from({ length: count }, (_, index) => ({ name: `c${index}`, expression: 'true' }))

    test.each([
      { name: 'as many as fit after autogen', options: {}, kept: 21, left: 1 },
      {
        name: 'one place less with the bootstrap condition',
        options: { excludeBootstrap: true },
        kept: 20,
        left: 2,
      },
    ])('$name', async ({ options, kept, left }) => {
      const { validating, notes } = await generated(
        [{ spec: { matchConditions: many(22) } }],
        options,
      )
      const names = validating[0]?.matchConditions?.map(({ name }) => name) ?? []
      expect(names.filter((name) => /^autogen-c\d+$/.test(name))).toHaveLength(kept)
      expect(names.length).toBeLessThanOrEqual(64)
      expect(notes).toHaveLength(left)
    })

    test('a custom workload gets a validating rule, and no condition that is about Pods', async () => {
      const controllers = ['rollouts.v1alpha1.argoproj.io', '*.v1.apps']
      const spec = {
        ...NOT_REQUIRED,
        matchConditions: many(1),
        autogen: { podControllers: { controllers } },
      }
      const { validating, mutating } = await generated([{ spec }])
      const rollouts = {
        apiGroups: ['argoproj.io'],
        apiVersions: ['v1alpha1'],
        resources: ['rollouts'],
      }
      expect(validating[0]?.rules).toMatchObject([{ resources: ['pods'] }, rollouts])
      expect(validating[0]?.matchConditions).toEqual([
        {
          name: 'autogen-c0',
          expression: "!((object.apiVersion == 'v1' && object.kind =='Pod')) || (true)",
        },
      ])
      expect(JSON.stringify(mutating)).not.toContain('rollouts')
    })

    test('64 without controllers are all of them', async () => {
      const spec = {
        matchConditions: many(64),
        matchConstraints: {
          resourceRules: [{ ...POD_RULE, resources: ['pods', 'pods/resize'] }],
        },
      }
      const { validating, notes } = await generated([{ spec }])
      expect(validating[0]?.matchConditions).toHaveLength(64)
      expect(notes).toEqual([])
    })

    test.each([
      {
        name: 'a function of Kyverno',
        expression: "image('a').registry() == 'b'",
        reason: /cannot be evaluated by the API server/,
      },
      {
        name: 'a function newer than the oldest Kubernetes',
        expression: "isSemver('1.2.3')",
        reason: /cannot be evaluated by the API server/,
      },
      {
        name: 'a function of the oldest Kubernetes that the one before it has not',
        expression: "isIP('10.0.0.1')",
        reason: /cannot be evaluated by the API server/,
      },
      {
        name: 'a function that came with the version of the cluster, whose API server stores it one version later',
        expression: "isSemver('1.2.3')",
        reason: /cannot be evaluated by the API server/,
        minor: 33,
      },
      {
        name: 'a spelling of a macro that no API server has',
        expression: '[1].existsOne(x, x == 1)',
        reason: /cannot be evaluated by the API server/,
        minor: 38,
      },
      {
        name: 'a conversion that no API server makes',
        expression: "duration(1) < duration('1s')",
        reason: /cannot be evaluated by the API server/,
        minor: 37,
      },
      {
        name: 'a field in back quotes before 1.37',
        expression: 'has(object.metadata.labels.`a-b`)',
        reason: /cannot be evaluated by the API server/,
        minor: 36,
      },
      {
        name: 'the first of a list before 1.33',
        expression: '[1].first().hasValue()',
        reason: /cannot be evaluated by the API server/,
        minor: 32,
      },
    ])('$name keeps all conditions with the function', async ({ expression, reason, minor }) => {
      const spec = { matchConditions: [{ name: 'x', expression }, CONDITION] }
      const { validating, notes } = await generated(
        [{ spec }],
        minor === undefined ? {} : { minor },
      )
      expect(validating[0]?.name).toBe('ivpol-fail-95cb9b4f.validate.countersign.dev')
      expect(validating[0]).not.toHaveProperty('matchConditions')
      expect(notes.map(({ message }) => message)).toEqual([expect.stringMatching(reason)])
    })

    test('a function that the version before that of the cluster knows is offloaded', async () => {
      const spec = { matchConditions: [{ name: 'x', expression: "isSemver('1.2.3')" }] }
      const { validating, notes } = await generated([{ spec }], { minor: 34 })
      expect(validating[0]?.matchConditions).toHaveLength(3)
      expect(notes).toEqual([])
    })

    test.each([
      { name: 'a name that gets too long', names: ['x'.repeat(60)], left: 1 },
      { name: 'names that get the same', names: ['x', 'cronjobs-x'], left: 1 },
      {
        name: 'the name of the bootstrap condition',
        names: ['exclude-bootstrap-resources'],
        spec: {
          autogen: { podControllers: { controllers: [] } },
          matchConstraints: constraint({ objectSelector: { matchLabels: { a: 'b' } } }),
        },
        left: 1,
      },
    ])('$name stays with the function', async ({ names, spec: more, left }) => {
      const spec = { ...more, matchConditions: names.map((name) => ({ name, expression: 'true' })) }
      const { notes } = await generated([{ spec }], { excludeBootstrap: true })
      expect(notes).toHaveLength(left)
    })

    test.each([
      { name: 'one that may fail', expression: "object.metadata.labels.tier == 'a'", kept: 0 },
      {
        name: 'one that may fail, of a policy that fails open',
        expression: "object.metadata.labels.tier == 'a'",
        more: { failurePolicy: 'Ignore' },
        kept: 3,
      },
      {
        name: 'a member that is left out where it is empty',
        expression: "request.name != 'a'",
        kept: 0,
      },
      { name: 'an index', expression: "request.userInfo.groups[0] != 'a'", kept: 0 },
      { name: 'a pattern', expression: "request.userInfo.username.matches('a')", kept: 0 },
      {
        name: 'one that never fails',
        expression:
          "request.userInfo.username != 'bot' && !(request.kind.kind in ['A', 'B']) || has(request.name) || request.operation.startsWith('C')",
        kept: 3,
      },
    ])(
      'beside one that stays, $name: $kept are conditions of the webhook',
      async ({ expression, more, kept }) => {
        const other = { name: 'x'.repeat(60), expression: "object.metadata.name != 'a'" }
        const spec = { ...more, matchConditions: [other, { name: 'y', expression }] }
        const { validating } = await generated([{ spec }])
        expect(validating[0]?.matchConditions?.length ?? 0).toBe(kept)
      },
    )

    test.each([
      {
        name: 'request.resource, where versions are converted',
        document: {
          spec: {
            ...widgets(),
            matchConditions: [{ name: 'x', expression: "request.resource.version == 'v1'" }],
          },
        },
        kept: false,
      },
      {
        name: 'request.resource of Exact',
        document: {
          spec: {
            matchConstraints: { ...widgets().matchConstraints, matchPolicy: 'Exact' },
            matchConditions: [{ name: 'x', expression: "request.resource.version == 'v1'" }],
          },
        },
        kept: true,
      },
      {
        name: 'request.resource of what there is in one version',
        document: {
          spec: {
            matchConditions: [{ name: 'x', expression: "request.resource.resource == 'pods'" }],
          },
        },
        kept: true,
      },
      {
        name: 'request.kind, which is converted in both places',
        document: {
          spec: {
            ...widgets(),
            matchConditions: [{ name: 'x', expression: "request.kind.version == 'v1'" }],
          },
        },
        kept: true,
      },
      {
        name: 'what excludeResourceRules leave out, of a policy that fails closed',
        document: {
          spec: {
            matchConstraints: {
              ...constraint({ excludeResourceRules: [{ ...POD_RULE, resourceNames: ['x'] }] }),
            },
            matchConditions: [{ name: 'x', expression: "object.metadata.labels.tier == 'a'" }],
          },
        },
        kept: false,
      },
      {
        name: 'other names than resourceNames',
        document: {
          spec: {
            matchConstraints: constraint({}, { resourceNames: ['x'] }),
            matchConditions: [{ name: 'x', expression: "object.metadata.labels.tier == 'a'" }],
          },
        },
        kept: false,
      },
      {
        name: 'other names than resourceNames, of a policy that fails open',
        document: {
          spec: {
            failurePolicy: 'Ignore',
            matchConstraints: constraint({}, { resourceNames: ['x'] }),
            matchConditions: [{ name: 'x', expression: "object.metadata.labels.tier == 'a'" }],
          },
        },
        kept: true,
      },
      {
        name: 'what a policy that fails closed only reports',
        document: {
          spec: {
            validationActions: ['Audit', 'Warn'],
            matchConditions: [{ name: 'x', expression: "object.metadata.labels.tier == 'a'" }],
          },
        },
        kept: false,
      },
      {
        name: 'what the selector of a namespaced policy leaves out',
        document: {
          namespace: 'team-a',
          spec: {
            matchConstraints: constraint({ namespaceSelector: { matchLabels: { e: 'p' } } }),
            matchConditions: [{ name: 'x', expression: "object.metadata.labels.tier == 'a'" }],
          },
        },
        kept: false,
      },
    ])('a condition about $name is one of the webhook: $kept', async ({ document, kept }) => {
      const { validating, notes } = await generated([document])
      expect(validating[0]?.matchConditions === undefined).toBe(!kept)
      expect(notes).toHaveLength(kept ? 0 : 1)
      expect(validating[0]?.name).toContain('p.')
    })

    test.each([['DELETE'], ['*']])(
      'a policy about %s asks for the kind of the request, since there is no object',
      async (operation) => {
        const spec = {
          ...NOT_REQUIRED,
          autogen: { podControllers: { controllers: [] } },
          matchConstraints: { resourceRules: [{ ...POD_RULE, operations: [operation] }] },
          matchConditions: [CONDITION],
        }
        const { validating } = await generated([{ spec }])
        expect(validating[0]?.matchConditions?.[0]?.expression).toBe(
          "!((request.kind.group == '' && request.kind.version == 'v1' && request.kind.kind == 'Pod')) || (true)",
        )
      },
    )
  })
})
