import { expect, test } from 'vitest'
import { denyIf, expiring, is, kinds, oldPolicy, TTL, translated } from './setup.ts'

const PATTERN = { pattern: { spec: { '=(hostPID)': false } } }
const autogen = (value: string) => ({
  annotations: { 'pod-policies.kyverno.io/autogen-controllers': value },
})
const pods = (fields: object) => ({ any: [{ resources: { kinds: ['Pod'], ...fields } }] })
const withRules = (...rules: object[]) => oldPolicy(PATTERN, {}, { rules })
const ruleFor = (name: string, ...names: string[]) => ({
  name,
  match: kinds(...names),
  validate: { pattern: { metadata: { labels: { team: '?*' } } } },
})
const withLabel = (pattern: unknown) =>
  oldPolicy({ pattern: { metadata: { labels: { safe: pattern }, name: 'web*' } } })
const withTtl = (ttl: string) => expiring({ labels: { [TTL]: ttl } })
const selecting = (value: string) =>
  oldPolicy(PATTERN, {
    match: pods({
      selector: { matchExpressions: [{ key: 'a', operator: 'In', values: [value] }] },
    }),
  })
const ON_WIDGETS = oldPolicy(
  denyIf(is('size {{ request.object.spec.size }}', 'Equals', 'size 1')),
  {
    match: pods({ kinds: ['Widget'], operations: ['CREATE'] }),
  },
)
const spec = { type: 'object', properties: { size: { type: 'integer' } } }
const DEFINITION = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Widget', plural: 'widgets' },
    versions: [
      { name: 'v1', schema: { openAPIV3Schema: { type: 'object', properties: { spec } } } },
    ],
  },
}
const POD_AND_SERVICE = {
  match: { any: [{ resources: { kinds: ['Pod'] } }, { resources: { kinds: ['Service'] } }] },
}

test.each<[string, object | object[], object | object[]]>([
  ['add its CustomResourceDefinition to the input', ON_WIDGETS, [ON_WIDGETS, DEFINITION]],
  [
    'set operations: [CREATE, UPDATE]',
    oldPolicy({ deny: {} }),
    oldPolicy({ deny: {} }, { match: pods({ operations: ['CREATE', 'UPDATE'] }) }),
  ],
  [
    'give Pod a rule of its own',
    oldPolicy(PATTERN, POD_AND_SERVICE),
    withRules(ruleFor('pods', 'Pod'), ruleFor('services', 'Service')),
  ],
  [
    'autogen-controllers to none',
    oldPolicy(PATTERN, POD_AND_SERVICE),
    oldPolicy(PATTERN, POD_AND_SERVICE, {}, autogen('none')),
  ],
  [
    'list the kinds by name and without spaces',
    oldPolicy(PATTERN, {}, {}, autogen('Job, CronJob')),
    oldPolicy(PATTERN, {}, {}, autogen('Job,CronJob')),
  ],
  [
    'delete this rule',
    withRules(ruleFor('pods', 'Pod'), ruleFor('autogen-pods', 'Pod')),
    withRules(ruleFor('pods', 'Pod')),
  ],
  [
    'list their users or groups in subjects',
    oldPolicy(PATTERN, { exclude: { any: [{ clusterRoles: ['admin'] }] } }),
    oldPolicy(PATTERN, { exclude: { any: [{ subjects: [{ kind: 'Group', name: 'admins' }] }] } }),
  ],
  ['quote the pattern', withLabel(true), withLabel('true')],
  ['use keys and values without wildcards', selecting('b*'), selecting('b')],
  [
    'write the label as a date such as 2027-01-31',
    [oldPolicy(PATTERN), withTtl('1d')],
    [oldPolicy(PATTERN), withTtl('2027-01-31')],
  ],
])('following the advice "%s" leaves nothing to report', async (advice, before, after) => {
  const { notes } = await translated([before].flat())
  expect(notes.map(({ message }) => message)).toContainEqual(expect.stringContaining(advice))
  expect(await translated([after].flat())).toMatchObject({ code: 0, notes: [] })
})
