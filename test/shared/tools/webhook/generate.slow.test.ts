import * as fc from 'fast-check'
import { beforeAll, describe, expect, test } from 'vitest'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import type { Webhook, WebhookOptions } from '#shared/tools/webhook/types.ts'
import { scale } from '#test/runner/random.ts'
import { CONDITION, generated, OPTIONS } from './generate-setup.ts'
import { compiled, NOT_REQUIRED, POD_RULE, type PolicyText } from './policies.ts'

const UPSTREAM: WebhookOptions = { ...OPTIONS, baseName: 'kyverno.svc' }
const rulesOf = ({ rules }: Webhook) =>
  rules.map(({ apiGroups, resources }) => `${apiGroups.join()}: ${resources.join()}`)
const ALL_RULES = [
  ': pods',
  'apps: daemonsets,deployments,replicasets,statefulsets',
  'batch: cronjobs',
  'batch: jobs',
]

describe('generateWebhooks', () => {
  test('more webhooks than an API server keeps connections for are reported', async () => {
    const [policy] = await compiled({ spec: { webhookConfiguration: { timeoutSeconds: 7 } } })
    const notesOn = async (count: number) => {
      const policies = Array.from({ length: count }, (_, index) => ({
        ...policy!,
        name: `p${index}`,
      }))
      return (await generateWebhooks(policies, OPTIONS)).notes.map(({ path, message }) => [
        path,
        message.slice(0, message.indexOf(':')),
      ])
    }
    expect(await notesOn(200)).toEqual([])
    const said = '201 webhooks are more than the 200 that an API server keeps connections for'
    expect(await notesOn(201)).toEqual([
      ['MutatingWebhookConfiguration', said],
      ['ValidatingWebhookConfiguration', said],
    ])
  })

  test('names that are the same end in hashes, and so does a policy that is called what such a name is', async () => {
    const spec = { webhookConfiguration: { timeoutSeconds: 7 } }
    const twins = [
      { name: 'b-c', namespace: 'a', spec },
      { name: 'c', namespace: 'a-b', spec },
    ]
    const namesOf = async (documents: readonly PolicyText[]) =>
      (await generated(documents, UPSTREAM)).validating.map(({ name }) => name)
    const names = await namesOf(twins)
    const start = 'nivpol.validate.kyverno.svc-fail-finegrained-a-b-c-'
    for (const name of names) expect(name).toMatch(new RegExp(`^${start}[0-9a-f]{16}$`))
    const [taken = ''] = names
    const third = { name: taken.slice(start.length - 'b-c-'.length), namespace: 'a', spec }
    const all = await namesOf([...twins, third])
    expect(new Set(all).size).toBe(3)
    expect(all).toEqual(expect.arrayContaining(names))
    expect(await namesOf([third, ...twins].toReversed())).toEqual(all)
  })

  test.each([
    { name: 'basic', spec: {} },
    { name: 'fine-grained by a condition', spec: { matchConditions: [CONDITION] } },
    {
      name: 'fine-grained by Exact',
      spec: { matchConstraints: { resourceRules: [POD_RULE], matchPolicy: 'Exact' } },
    },
    {
      name: 'fine-grained by a timeout',
      spec: { webhookConfiguration: { timeoutSeconds: 7 } },
    },
  ])(
    'controllers are covered alike by cluster and namespaced policies: $name',
    async ({ spec }) => {
      const { validating, mutating } = await generated([
        { name: 'c', spec: { ...spec, ...NOT_REQUIRED } },
        { name: 'n', namespace: 'team-a', spec },
      ])
      expect(validating.map(rulesOf)).toEqual([ALL_RULES, ALL_RULES])
      expect(mutating.map(rulesOf)).toEqual([ALL_RULES, ALL_RULES])
      expect(validating.map(({ clientConfig }) => clientConfig.url).sort()).toEqual([
        'https://admission.example.com/v1/prod/token/ivpol/validate/c',
        'https://admission.example.com/v1/prod/token/nivpol/validate/n',
      ])
    },
  )

  test('with controllers listed only those are added', async () => {
    const spec = {
      matchConditions: [CONDITION],
      autogen: { podControllers: { controllers: ['deployments'] } },
    }
    const { validating } = await generated([{ name: 'n', namespace: 'team-a', spec }])
    expect(validating.map(rulesOf)).toEqual([[': pods', 'apps: deployments']])
  })

  test.each(['countersign.dev', 'kyverno.svc'])(
    'no two webhooks of a configuration have one name, below %s',
    async (baseName) => {
      const fine = { webhookConfiguration: { timeoutSeconds: 3 } }
      const documents = [
        { name: 'c' },
        { name: 'c2', spec: { failurePolicy: 'Ignore' } },
        { name: 'n', namespace: 'team-a' },
        { name: 'n', namespace: 'team-b', spec: { failurePolicy: 'Ignore' } },
        { name: 'f', spec: fine },
        { name: 'f', namespace: 'team-a', spec: fine },
        { name: 'f', namespace: 'team-b', spec: fine },
        // `a` + `b-c` and `a-b` + `c` collide in Kyverno's naming scheme.
        { name: 'b-c', namespace: 'a', spec: fine },
        { name: 'c', namespace: 'a-b', spec: fine },
      ]
      const { mutating, validating } = await generated(documents, { baseName })
      for (const webhooks of [mutating, validating]) {
        const names = webhooks.map(({ name }) => name)
        expect(new Set(names).size).toBe(9)
        expect(names).toEqual([...names].sort())
      }
    },
  )

  test('a namespaced policy is pinned to its namespace and a cluster policy keeps its selector, both before the global one', async () => {
    const NOT_SYSTEM = {
      key: 'kubernetes.io/metadata.name',
      operator: 'NotIn' as const,
      values: ['kube-system'],
    }
    const spec = {
      matchConstraints: {
        resourceRules: [POD_RULE],
        namespaceSelector: { matchExpressions: [{ key: 'tier', operator: 'In', values: ['b'] }] },
      },
    }
    const { validating } = await generated(
      [
        { name: 'c', spec },
        { name: 'n', namespace: 'team-a', spec },
      ],
      { namespaceSelector: { matchExpressions: [NOT_SYSTEM] } },
    )
    expect(validating.map(({ namespaceSelector }) => namespaceSelector)).toEqual([
      { matchExpressions: [{ key: 'tier', operator: 'In', values: ['b'] }, NOT_SYSTEM] },
      {
        matchExpressions: [
          { key: 'kubernetes.io/metadata.name', operator: 'In', values: ['team-a'] },
          NOT_SYSTEM,
        ],
      },
    ])
  })

  describe('order', () => {
    let policies: CompiledPolicy[]
    beforeAll(async () => {
      const fine = { matchConditions: [CONDITION] }
      policies = await compiled(
        { name: 'b', spec: fine },
        { name: 'a', spec: { ...fine, failurePolicy: 'Ignore' } },
        { name: 'x', namespace: 'team-a', spec: fine },
        { name: 'x', namespace: 'team-b', spec: fine },
        { name: 'z', spec: { webhookConfiguration: { timeoutSeconds: 3 } } },
        { name: 'basic-1' },
        { name: 'basic-2', spec: { failurePolicy: 'Ignore' } },
        {
          name: 'basic-3',
          spec: {
            matchConstraints: {
              resourceRules: [{ ...POD_RULE, operations: ['UPDATE', 'CREATE'] }],
              namespaceSelector: { matchLabels: { environment: 'production' } },
            },
          },
        },
      )
    })

    test('the output is the same to the byte for any order of the policies', async () => {
      for (const options of [OPTIONS, UPSTREAM]) {
        const wanted = JSON.stringify(await generateWebhooks(policies, options))
        await fc.assert(
          fc.property(
            fc.shuffledSubarray(policies, { minLength: policies.length }),
            async (shuffled) => {
              expect(JSON.stringify(await generateWebhooks(shuffled, options))).toBe(wanted)
            },
          ),
          { numRuns: scale(20) },
        )
      }
    })

    test('entries are sorted by name, rules by groups, versions, resources and operations, each once', async () => {
      const { validating } = await generateWebhooks(policies, UPSTREAM)
      expect(validating.webhooks.map(({ name }) => name)).toEqual([
        'ivpol.validate.kyverno.svc-fail-95cb9b4f',
        'ivpol.validate.kyverno.svc-fail-ef2a104e',
        'ivpol.validate.kyverno.svc-fail-finegrained-b',
        'ivpol.validate.kyverno.svc-fail-finegrained-z',
        'ivpol.validate.kyverno.svc-ignore-95cb9b4f',
        'ivpol.validate.kyverno.svc-ignore-finegrained-a',
        'nivpol.validate.kyverno.svc-fail-finegrained-team-a-x',
        'nivpol.validate.kyverno.svc-fail-finegrained-team-b-x',
      ])
      expect(validating.webhooks[0]?.rules[0]).toEqual({ ...POD_RULE, scope: '*' })
    })
  })

  test('namespaceObject stays with the function, by the syntax tree and not by the text', async () => {
    const { validating, notes } = await generated([
      {
        spec: {
          ...NOT_REQUIRED,
          autogen: { podControllers: { controllers: [] } },
          matchConditions: [
            { name: 'ns', expression: "'tier' in namespaceObject.metadata.labels" },
            { name: 'usr', expression: "request.userInfo.username != 'bot'" },
            { name: 'str', expression: "object.metadata.name != 'namespaceObject'" },
            { name: 'opt', expression: 'object.?spec.?hostNetwork.orValue(false) == false' },
          ],
        },
      },
    ])
    expect(validating.map(({ name }) => name)).toEqual(['p.ivpol-fail.validate.countersign.dev'])
    expect(validating[0]?.matchConditions?.map(({ name }) => name)).toEqual([
      'autogen-usr',
      'autogen-str',
      'autogen-opt',
    ])
    expect(notes).toEqual([
      {
        path: 'policy p (0.yaml:1)',
        message:
          'match condition "ns" is evaluated by the function only: it reads namespaceObject, which the API server does not provide to webhooks: if another condition fails, requests that this one excludes are denied too',
      },
    ])
  })

  test('conditions about controllers are rewritten on the syntax tree', async () => {
    const { validating } = await generated([
      {
        spec: {
          autogen: { podControllers: { controllers: ['cronjobs'] } },
          matchConditions: [
            {
              name: 'x',
              expression:
                "object.metadata.namespace == 'a' && object.metadata.labels['t'] == 'object.spec'",
            },
          ],
        },
      },
    ])
    expect(validating[0]?.matchConditions).toEqual([
      {
        name: 'autogen-x',
        expression:
          "!((object.apiVersion == 'v1' && object.kind =='Pod')) || (object.metadata.namespace == 'a' && object.metadata.labels['t'] == 'object.spec')",
      },
      {
        name: 'autogen-cronjobs-x',
        expression:
          "!((object.apiVersion == 'batch/v1' && object.kind =='CronJob')) || (object.metadata.namespace == 'a' && object.spec.jobTemplate.spec.template.metadata.labels['t'] == 'object.spec')",
      },
    ])
  })

  test.each(['countersign.dev', 'kyverno.svc'])(
    'the mutating webhook repeats its twin and says that it is called again, below %s',
    async (baseName) => {
      const spec = {
        matchConstraints: {
          resourceRules: [POD_RULE],
          matchPolicy: 'Exact',
          namespaceSelector: { matchLabels: { a: 'b' } },
        },
        webhookConfiguration: { timeoutSeconds: 7 },
        matchConditions: [CONDITION],
      }
      const { mutating, validating } = await generated([{ spec }], { baseName })
      const [mutate] = mutating
      const [validate] = validating
      expect(mutate).toEqual({
        ...validate,
        name: mutate?.name,
        clientConfig: mutate?.clientConfig,
        reinvocationPolicy: 'IfNeeded',
      })
      expect(mutate).toMatchObject({ matchPolicy: 'Exact', timeoutSeconds: 7 })
      expect(validate).not.toHaveProperty('reinvocationPolicy')
    },
  )
})
