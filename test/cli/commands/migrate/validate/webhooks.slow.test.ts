import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { loadPolicies } from '#shared/policy/compile/load.ts'
import { listPodCalls } from '#shared/tools/webhook/calls.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { saved } from '../../saved-project.ts'
import { clusterPolicy, migrated, yamlOf } from '../world.ts'
import { is, kinds, objectOf, oldPolicy, play, pod, type Row, translated } from './setup.ts'

const OPTIONS = {
  target: { kind: 'url', base: 'https://admission.test' },
} as const
const OWNED = { pattern: { metadata: { labels: { owner: '?*' } } } }
const where = (fields: object, names = ['Pod']) => ({
  any: [{ resources: { kinds: names, ...fields } }],
})
const NOT_IN_LAB = { exclude: { any: [{ resources: { namespaces: ['lab'] } }] } }

async function load(documents: readonly object[]) {
  const { written, omitted } = await translated(documents)
  const { policies, errors } = await loadPolicies([{ name: 'a.yaml', text: yamlOf(written) }])
  expect([...omitted, ...errors]).toEqual([])
  return policies
}

describe('rules for Pods', () => {
  const lab = { failureActionOverrides: [{ action: 'Audit', namespaces: ['lab'] }] }
  const VARIED: [object, object?, object?][] = [
    [OWNED],
    [OWNED, NOT_IN_LAB],
    [OWNED, { exclude: { any: [{ subjects: [{ kind: 'Group', name: 'admins' }] }] } }],
    [OWNED, { match: where({ selector: { matchLabels: { a: 'b' } } }) }],
    [OWNED, { preconditions: [is('{{ request.namespace }}', 'Equals', 'shop')] }],
    [OWNED, {}, { webhookTimeoutSeconds: 30 }],
    [{ ...OWNED, ...lab }],
    [{ deny: {} }],
    [
      { cel: { expressions: [{ expression: 'has(object.spec.priority)' }] } },
      { celPreconditions: [{ name: 'a', expression: 'has(object.spec.nodeName)' }] },
    ],
  ]

  test('share one webhook, and those on trial another', async () => {
    const policies = await load(
      VARIED.map(([validate, rule, spec], at) =>
        oldPolicy(validate, rule, spec, { name: `p${at}` }),
      ),
    )
    const { webhooks } = (await generateWebhooks(policies, OPTIONS)).validating
    const forCreations = webhooks.filter(({ rules }) => rules[0]?.operations.includes('CREATE'))
    expect(forCreations).toHaveLength(2)
    expect(await listPodCalls(policies, OPTIONS)).toHaveLength(2)
  })
})

const ofWebhook = { matchConditions: [{ name: 'a', expression: 'has(request.name)' }] }

test.each<[string, object, string[]]>([
  ['nothing for a ConfigMap', oldPolicy(OWNED, { ...NOT_IN_LAB, match: kinds('ConfigMap') }), []],
  [
    'the Secrets that a rule is not for',
    oldPolicy(OWNED, { ...NOT_IN_LAB, match: kinds('Secret') }),
    ['exclude'],
  ],
  ["a kubelet's Lease", oldPolicy(OWNED, { match: kinds('Lease') }), ['not-kubelet']],
  [
    'what the default filters take from a rule for every kind',
    oldPolicy(OWNED, { match: kinds('*') }),
    ['not-kube-public', 'not-filtered', 'not-kubelet'],
  ],
  [
    'the same where that rule only audits',
    oldPolicy({ ...OWNED, failureAction: 'Audit' }, { match: kinds('*') }),
    ['not-filtered', 'not-kubelet'],
  ],
  [
    "the end of a Pod's deletion",
    oldPolicy({ deny: {} }, NOT_IN_LAB),
    ['exclude', 'not-terminating'],
  ],
  [
    "what the conditions of Kyverno's webhook leave out",
    oldPolicy(OWNED, NOT_IN_LAB, { webhookConfiguration: ofWebhook }),
    ['exclude', 'webhook-1'],
  ],
])('the API server itself skips %s', async (_, source, expected) => {
  const { webhooks } = (await generateWebhooks(await load([source]), OPTIONS)).validating
  const names = webhooks.flatMap(({ matchConditions = [] }) =>
    matchConditions.map((each) => each.name),
  )
  expect(names.filter((name) => !name.startsWith('countersign.dev/'))).toEqual(expected)
})

test.each([
  ['a validate rule', (spec: object) => oldPolicy(OWNED, {}, spec)],
  ['an image rule', (spec: object) => clusterPolicy({}, {}, spec)],
])('the timeout of %s becomes a hint, unless it is the default', async (_, create) => {
  const run = (timeoutSeconds: number) =>
    migrated([create({ webhookConfiguration: { timeoutSeconds } })], ['--validate'])
  const [long, usual] = [await run(30), await run(10)]
  expect(parse(long.text).spec).not.toHaveProperty('webhookConfiguration')
  expect(long.hints.join()).toContain('1 policy has a timeout of 30 seconds. It is not copied')
  expect(usual.hints.join()).not.toContain('timeout')
})

const KUBELET = { username: 'system:node:a', groups: ['system:nodes'] }
const global = (apiVersion: string, kind: string) =>
  objectOf(apiVersion, kind, {}, { namespace: undefined })
const WRITTEN = [
  global('certificates.k8s.io/v1', 'CertificateSigningRequest'),
  global('storage.k8s.io/v1', 'CSINode'),
  global('resource.k8s.io/v1', 'ResourceSlice'),
  objectOf('coordination.k8s.io/v1', 'Lease', {}),
]
const byKubelet = WRITTEN.map((object) => ({ object, userInfo: KUBELET }))
const settings = (namespace: string) => objectOf('v1', 'ConfigMap', {}, { namespace })
const NEVER = { deny: {} }
const FOR_KUBELETS = {
  any: [{ resources: { kinds: ['CSINode'] }, subjects: [{ kind: 'Group', name: 'system:nodes' }] }],
}
const withCel = (expression: string, rule: object) =>
  oldPolicy({ cel: { expressions: [{ expression }] } }, rule)

test.each<Row>([
  [
    'a kubelet joins under a rule for every kind',
    oldPolicy(NEVER, { match: kinds('*') }),
    [
      ...byKubelet,
      settings('kube-public'),
      objectOf('reports.kyverno.io/v1', 'EphemeralReport', {}),
    ],
    WRITTEN,
  ],
  [
    'a kubelet joins under a rule that names what it writes',
    oldPolicy(NEVER, { match: kinds(...WRITTEN.map(({ kind }) => kind)) }),
    byKubelet,
    WRITTEN,
  ],
  [
    'a rule for a group leaves out its filtered kinds',
    oldPolicy(NEVER, { match: kinds('apps/v1/*') }),
    [objectOf('apps/v1', 'ReplicaSet', {})],
    [objectOf('apps/v1', 'Deployment', {})],
  ],
  [
    'a filtered kind that the rule names beside a wildcard is checked',
    oldPolicy(NEVER, { match: kinds('*', 'ReplicaSet') }),
    [objectOf('v1', 'Event', {})],
    [objectOf('apps/v1', 'ReplicaSet', {})],
  ],
  [
    'the cluster-info for new nodes can be signed',
    oldPolicy(NEVER, { match: kinds('ConfigMap') }),
    [settings('kube-public')],
    [settings('shop')],
  ],
  [
    'a rule that names kube-public applies there',
    oldPolicy(NEVER, { match: where({ namespaces: ['kube-public'] }, ['ConfigMap']) }),
    [settings('shop')],
    [settings('kube-public')],
  ],
  [
    'so does a rule whose precondition names it',
    oldPolicy(NEVER, {
      match: kinds('ConfigMap'),
      preconditions: [is('{{ request.namespace }}', 'Equals', 'kube-public')],
    }),
    [settings('shop')],
    [settings('kube-public')],
  ],
  [
    'a rule that is written for kubelets applies to them',
    oldPolicy(NEVER, { match: FOR_KUBELETS }),
    [WRITTEN[1]!],
    [byKubelet[1]!],
  ],
  [
    "a cel rule's variables keep their names",
    oldPolicy(
      {
        cel: {
          variables: ['applies', 'everyUpdate'].map((name) => ({ name, expression: 'true' })),
          expressions: [{ expression: 'variables.applies && has(object.data)' }],
        },
      },
      { match: kinds('ConfigMap'), ...NOT_IN_LAB },
    ),
    [settings('lab')],
    [settings('shop')],
  ],
  [
    'an exclusion holds for a conditional expression without spaces',
    withCel('has(object.spec.priority)?false:true', NOT_IN_LAB),
    [pod({ priority: 1 }, { namespace: 'lab' }), pod()],
    [pod({ priority: 1 })],
  ],
  [
    'an exclusion holds for an expression that ends in a comment',
    withCel('false // Never.', NOT_IN_LAB),
    [pod({}, { namespace: 'lab' })],
    [pod()],
  ],
])('%s', async (...row) => {
  const { got, expected } = await play(row)
  expect(got).toEqual(expected)
})

test.each([
  ['the group system:nodes', FOR_KUBELETS],
  ['kube-public', where({ namespaces: ['kube-public'] })],
  ['Pod/binding', kinds('Pod/binding')],
])('a rule that names %s gets a note, since Kyverno skips it by default', async (named, match) => {
  const { notes } = await translated([oldPolicy(NEVER, { match })])
  expect(notes.map(({ message }) => message).join()).toContain(`Kyverno skips ${named}, but`)
})

test('an error in celPreconditions denies an object that passes, unless it is excluded', async () => {
  const celPreconditions = [{ name: 'a', expression: 'object.spec.priority > 0' }]
  const { decide } = await translated([withCel('true', { ...NOT_IN_LAB, celPreconditions })])
  expect(await decide([pod(), pod({}, { namespace: 'lab' }), pod({ priority: 1 })])).toEqual([
    expect.stringContaining('no such key: priority'),
    'admitted',
    'admitted',
  ])
})

test('celPreconditions that could hide an error of the preconditions leave the rule behind', async () => {
  const preconditions = [is('{{ request.object.spec.priority }}', 'Equals', 1)]
  const celPreconditions = [{ name: 'a', expression: 'false' }]
  const { omitted } = await translated([withCel('true', { preconditions, celPreconditions })])
  expect(omitted).toMatchObject([
    { message: expect.stringContaining('celPreconditions together with') },
  ])
})

test.each<[string, object, number, string]>([
  ['fails an object under a rule for every kind', { match: kinds('*') }, 1, 'rule check failed'],
  [
    'says that a rule matched nothing',
    { match: where({ names: ['other'] }) },
    1,
    'matched no object',
  ],
  [
    'cannot tell whether the sender of a failing object is excluded',
    { exclude: { any: [{ subjects: [{ kind: 'Group', name: 'admins' }] }] } },
    2,
    'who sends the request',
  ],
])('a scan %s', async (_, rule, code, text) => {
  const { written } = await translated([oldPolicy(OWNED, rule)])
  const { run } = await saved({ 'p.yaml': yamlOf(written), 'pod.yaml': yamlOf([pod()]) })
  const { out, err, ...ran } = await run('scan @/pod.yaml -p @/p.yaml --no-project --strict')
  expect(out + err).toContain(text)
  expect(ran.code).toBe(code)
})
