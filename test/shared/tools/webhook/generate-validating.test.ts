import { expect, test } from 'vitest'
import type { Webhook, WebhookOptions } from '#shared/tools/webhook/types.ts'
import { CONDITION, constraint, generate } from './generate-setup.ts'
import type { PolicyText } from './policies.ts'

const validating = (name: string, spec = {}, namespace?: string): PolicyText => ({
  name,
  spec,
  isValidating: true,
  ...(namespace && { namespace }),
})
const getPath = ({ clientConfig }: Webhook) => clientConfig.url?.split('/token')[1]
const TEAM = { matchLabels: { team: 'a' } }

test('ValidatingPolicies share a webhook by scope, selectors and failure policy', async () => {
  const { validating: configuration, errors } = await generate(
    [
      validating('b'),
      validating('a'),
      validating('open', { failurePolicy: 'Ignore' }),
      validating('team', { matchConstraints: constraint({ namespaceSelector: TEAM }) }),
      validating('slow', { webhookConfiguration: { timeoutSeconds: 20 } }),
      validating('exact', { matchConstraints: constraint({ matchPolicy: 'Exact' }) }),
      validating('narrow', { matchConditions: [CONDITION] }),
      validating('a', { matchConstraints: constraint({ namespaceSelector: TEAM }) }, 'shop'),
    ],
    { baseName: 'kyverno.svc' },
  )
  expect(errors).toEqual([])
  const start = 'vpol.validate.kyverno.svc'
  const names = configuration.webhooks.map((each) => [
    getPath(each),
    each.name.replace(/[0-9a-f]{8}$/, 'HASH'),
  ])
  expect(Object.fromEntries(names)).toEqual({
    '/vpol/validate/a/b': `${start}-fail-HASH`,
    '/vpol/validate/open': `${start}-ignore-HASH`,
    '/vpol/validate/team': `${start}-fail-HASH`,
    '/vpol/validate/slow': `${start}-fail-finegrained-slow`,
    '/vpol/validate/exact': `${start}-fail-finegrained-exact`,
    '/vpol/validate/narrow': `${start}-fail-finegrained-narrow`,
    '/nvpol/validate/a': `n${start}-fail`,
  })
  expect(configuration.webhooks[0]?.namespaceSelector).toEqual({
    matchExpressions: [{ key: 'kubernetes.io/metadata.name', operator: 'In', values: ['shop'] }],
  })
})

test('the webhook gets Pods and their controllers, owned or not, and no subresource', async () => {
  const [webhook] = (await generate([validating('a')])).validating.webhooks
  expect(webhook?.rules.flatMap(({ resources }) => resources).join(' ')).toBe(
    'pods daemonsets deployments replicasets statefulsets cronjobs jobs',
  )
  expect(webhook).not.toHaveProperty('matchConditions')
})

test('the webhooks of an image policy of the same name stay as they are', async () => {
  const options = { onMissing: 'deny' } as const
  const alone = await generate([{ name: 'a' }], options)
  const both = await generate([{ name: 'a' }, validating('a')], options)
  expect(both.errors).toEqual([])
  expect(both.mutating).toEqual(alone.mutating)
  expect(both.validating.webhooks.map(getPath)).toEqual(['/ivpol/validate/a', '/vpol/validate/a'])
  expect(both.validating.webhooks[0]).toEqual(alone.validating.webhooks[0])
})

test.each<[string, PolicyText[], Partial<WebhookOptions>, number]>([
  ['ValidatingPolicies alone get no', [validating('a')], { onMissing: 'deny' }, 1],
  ['both kinds get a', [validating('a'), { name: 'b' }], {}, 2],
  ['manifests on disk keep an empty', [validating('a')], { isStatic: true }, 2],
])('%s mutating configuration', async (_, policies, options, count) => {
  expect((await generate(policies, options)).configurations).toHaveLength(count)
})

test.each([
  ["object.metadata.?labels.team.orValue('') == 'a'", true],
  ["object.metadata.name.orValue('') == 'a'", false],
])('whether the API server evaluates %s is %s', async (expression, isOffloaded) => {
  const policy = validating('a', { matchConditions: [{ name: 'a', expression }] })
  const [webhook] = (await generate([policy], { minor: 34 })).validating.webhooks
  expect(webhook?.matchConditions !== undefined).toBe(isOffloaded)
})

const about = (resource: string, group = '*', spec = {}, namespace?: string) => {
  const matchConstraints = constraint({}, { apiGroups: [group], resources: [resource] })
  return validating('a', { matchConstraints, ...spec }, namespace)
}
const OPEN = { failurePolicy: 'Ignore' }
const BOOTSTRAP = { excludeBootstrap: true }

test.each<[string, PolicyText, Partial<WebhookOptions>, RegExp]>([
  ['Pods', about('pods'), {}, /^$/],
  ['everything', about('*'), {}, /are down or .* Nodes .* Namespaces .* Leases .* TokenReviews /],
  ['everything but bootstrap', about('*'), BOOTSTRAP, /webhook gets Namespaces/],
  ['everything in its namespace', about('*', '*', {}, 'shop'), {}, /^$/],
  [
    'Nodes',
    about('nodes', ''),
    {},
    /gets Nodes .*set webhooks.excludeBootstrap, which hides Nodes .* from every policy that fails closed$/,
  ],
  ['the status of Nodes', about('nodes/status', ''), {}, /gets Nodes/],
  ['excluded Nodes', about('nodes', ''), BOOTSTRAP, /^$/],
  ['Nodes that fails open', about('nodes', '', OPEN), BOOTSTRAP, /when the policy denies them,/],
  ['Namespaces', about('namespaces', ''), {}, /gets Namespaces/],
  ['a wildcard beside IPAddresses', about('*', 'networking.k8s.io'), {}, /^$/],
  ['IPAddresses', about('ipaddresses'), {}, /gets IPAddresses \(no Service gets/],
  ['Leases', about('leases', 'coordination.k8s.io'), {}, /gets Leases/],
  [
    'everything that only audits',
    about('*', '*', { ...OPEN, validationActions: ['Audit'] }),
    {},
    /^$/,
  ],
  [
    'webhooks',
    about('validatingwebhookconfigurations'),
    {},
    /^is not enforced for validating.* only to static webhooks/,
  ],
  [
    'webhooks, behind static ones',
    about('validatingwebhookconfigurations'),
    { isStatic: true },
    /^can lock [^\n]* gets webhook configurations or admission policies[^\n]*$/,
  ],
  ['all of their group', about('*', 'admissionregistration.k8s.io'), {}, /^$/],
  [
    'all of their group, behind static webhooks',
    about('*', 'admissionregistration.k8s.io'),
    { isStatic: true },
    /gets webhook configurations/,
  ],
  ['token reviews in 1.36', about('tokenreviews'), { minor: 36 }, /gets TokenReviews/],
  ['token reviews in 1.37, which sends none', about('tokenreviews'), { minor: 37 }, /^$/],
])('the risks of a policy on %s are named', async (_, policy, options, said) => {
  const { risks, errors } = await generate([policy], options)
  expect(errors).toEqual([])
  expect(risks.map(({ message }) => message).join('\n')).toMatch(said)
})

test('excludeBootstrap takes Nodes out of the webhook', async () => {
  const [webhook] = (await generate([about('*')], BOOTSTRAP)).validating.webhooks
  expect(webhook?.matchConditions).toContainEqual(
    expect.objectContaining({ name: 'exclude-bootstrap-resources' }),
  )
})
