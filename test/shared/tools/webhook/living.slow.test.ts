import { describe, expect, test } from 'vitest'
import type { JsonObject } from '#shared/json.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { type Asked, callOf } from './api-server.ts'
import { compiled, POD_RULE } from './policies.ts'

/** Which webhooks are called as controllers and tools keep updating admitted objects. */

const POD = { group: '', resource: 'pods', kind: 'Pod' }
const SET = { group: 'apps', resource: 'replicasets', kind: 'ReplicaSet' }
const CRON = { group: 'batch', resource: 'cronjobs', kind: 'CronJob' }
const SET_RULE = { ...POD_RULE, apiGroups: ['apps'], resources: ['replicasets'] }
const OWNED = { owner: { controller: true } }

/** The phase and failure policy of every webhook that is called. */
async function called(specs: Record<string, unknown>[], what: Partial<Asked>): Promise<string[]> {
  const policies = await compiled(...specs.map((spec, i) => ({ name: `p${i}`, spec })))
  const target = { kind: 'url' as const, base: 'https://admission.example.com/v1/prod/token' }
  const { mutating, validating, errors } = await generateWebhooks(policies, {
    target,
  })
  expect(errors).toEqual([])
  const spec = { template: { metadata: { labels: { app: 'web' } }, spec: {} } }
  const asked: Asked = {
    ...SET,
    version: 'v1',
    subResource: '',
    operation: 'CREATE',
    namespace: 'team-a',
    labels: { app: 'web' },
    user: 'jane',
    spec,
    ...what,
  }
  const calls = []
  for (const [phase, { webhooks }] of Object.entries({ mutate: mutating, validate: validating })) {
    for (const webhook of webhooks) {
      const call = callOf(webhook, asked)
      expect(call).not.toBe('refused')
      if (call !== 'not called') calls.push(`${phase} ${webhook.failurePolicy}`)
    }
  }
  return calls
}

const rules = (resourceRules: object[], more = {}) => ({
  matchConstraints: { resourceRules, ...more },
})
const when = (expression: string) => ({ matchConditions: [{ name: 'when', expression }] })

describe('a workload that a controller owns', () => {
  test.each([
    { name: 'about Pods', spec: {} },
    { name: 'about Pods and ReplicaSets', spec: rules([POD_RULE, SET_RULE]) },
    { name: 'that only audits', spec: { validationActions: ['Audit'] }, failure: 'Ignore' },
    { name: 'that asks for labels of Pods', spec: when("object.metadata.labels.app == 'web'") },
    { name: 'that asks for a namespace', spec: when("request.namespace == 'team-a'") },
    {
      name: 'that lets some updates pass',
      spec: when('oldObject == null || object.spec != oldObject.spec'),
    },
  ])('is not asked about for a policy $name', async ({ spec, failure = 'Fail' }) => {
    expect(await called([spec], OWNED)).toEqual([])
    expect(await called([spec], {})).toEqual([`mutate ${failure}`, `validate ${failure}`])
  })

  test.each([
    { name: 'is not about Pods', specs: [rules([SET_RULE])] },
    { name: 'of two in one webhook is not', specs: [{}, rules([SET_RULE])] },
    {
      name: 'is not about their creation',
      specs: [rules([{ ...POD_RULE, operations: ['UPDATE'] }, SET_RULE])],
    },
    { name: 'names the Pods', specs: [rules([{ ...POD_RULE, resourceNames: ['a'] }, SET_RULE])] },
    {
      name: 'excludes some',
      specs: [
        rules([POD_RULE, SET_RULE], {
          excludeResourceRules: [{ ...POD_RULE, resourceNames: ['a'] }],
        }),
      ],
    },
    {
      name: 'selects by labels',
      specs: [rules([POD_RULE, SET_RULE], { objectSelector: { matchLabels: { app: 'web' } } })],
    },
    {
      name: 'reads labels of the workload itself',
      specs: [{ ...rules([POD_RULE, SET_RULE]), ...when('has(object.metadata.labels)') }],
    },
    {
      name: 'trusts some users',
      specs: [{ validations: [{ expression: "request.userInfo.username == 'a'" }] }],
    },
    {
      name: 'goes by a label that controllers add',
      specs: [when("!('pod-template-hash' in object.metadata.labels)")],
    },
    { name: 'asks who writes', specs: [when("request.userInfo.username == 'jane'")] },
    { name: 'leaves out owned Pods', specs: [when('!has(object.metadata.ownerReferences)')] },
  ])('is still validated where a policy $name', async ({ specs }) => {
    expect(await called(specs, OWNED)).toEqual(['validate Fail'])
  })

  test.each([
    { name: 'a Pod', what: { ...POD, ...OWNED } },
    { name: 'what has an owner that is no controller', what: { owner: {} } },
    { name: 'what has one that says it is none', what: { owner: { controller: false } } },
  ])('is not $name', async ({ what }) => {
    expect(await called([{}], what)).toEqual(['mutate Fail', 'validate Fail'])
  })
})

test.each([[['*']], [['DELETE']], [['CREATE', 'DELETE']]])(
  'of operations %j, a DELETE is only validated',
  async (operations) => {
    expect(await called([rules([{ ...POD_RULE, operations }])], { operation: 'DELETE' })).toEqual([
      'validate Fail',
    ])
  },
)

describe.each([
  { what: POD, around: (spec: JsonObject) => spec },
  { what: SET, around: (spec: JsonObject) => ({ template: { spec } }) },
  { what: CRON, around: (spec: JsonObject) => ({ jobTemplate: { spec: { template: { spec } } } }) },
])('under a policy about creations alone, an update of a $what.kind', ({ what, around }) => {
  test.each([
    {
      name: 'that takes a digest off is mutated',
      list: 'containers',
      image: 'app:1',
      calls: ['mutate Ignore'],
    },
    {
      name: 'that takes it off an init container is too',
      list: 'initContainers',
      image: 'app:1',
      calls: ['mutate Ignore'],
    },
    {
      name: 'that keeps it is not asked about',
      list: 'containers',
      image: 'app:1@sha256:0',
      calls: [],
    },
    { name: 'that names another tag is not', list: 'containers', image: 'app:2', calls: [] },
  ])('$name', async ({ list, image, calls }) => {
    const running = (text: string) => around({ [list]: [{ name: 'c', image: text }] })
    const update = {
      ...what,
      operation: 'UPDATE' as const,
      spec: running(image),
      oldSpec: running('app:1@sha256:0'),
    }
    expect(await called([rules([{ ...POD_RULE, operations: ['CREATE'] }])], update)).toEqual(calls)
    expect(await called([when("request.operation == 'CREATE'")], update)).toEqual(calls)
  })

  test.each([
    {
      name: 'that takes a digest off an image volume is mutated',
      reference: 'app:1',
      calls: ['mutate Ignore'],
    },
    {
      name: 'that keeps the digest of an image volume is not',
      reference: 'app:1@sha256:0',
      calls: [],
    },
  ])('$name', async ({ reference, calls }) => {
    const mounting = (text: string) =>
      around({
        volumes: [
          { name: 'scratch', emptyDir: {} },
          { name: 'v', image: { reference: text } },
        ],
      })
    const update = {
      ...what,
      operation: 'UPDATE' as const,
      spec: mounting(reference),
      oldSpec: mounting('app:1@sha256:0'),
    }
    const images = [
      { name: 'volumes', expression: 'object.spec.volumes.map(v, v.image.reference)' },
    ]
    const spec = { ...rules([{ ...POD_RULE, operations: ['CREATE'] }]), images }
    expect(await called([spec], update)).toEqual(calls)
  })
})
