import { expect, test } from 'vitest'
import type { LabelSelector } from '#shared/policy/types.ts'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { listNeededWebhooks } from '#shared/tools/webhook/generate.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { load } from '../../policy/documents.ts'
import { CONDITION, constraint, generate, generated, OPTIONS } from './generate-setup.ts'
import { compiled, NOT_REQUIRED, type PolicyText, policyDocument } from './policies.ts'

const OPT_OUT: LabelSelector = { matchExpressions: [{ key: 'skip', operator: 'DoesNotExist' }] }
const OPT_IN: LabelSelector = { matchExpressions: [{ key: 'check', operator: 'Exists' }] }

function about(operations: string, resources: string, more: PolicyText = {}): PolicyText {
  const rule = {
    apiGroups: ['*'],
    operations: operations.split(','),
    resources: resources.split(','),
  }
  const spec = { matchConstraints: constraint({}, rule), ...more.spec }
  return { isValidating: true, ...more, spec }
}

/** The rules of the webhooks that have an object selector, and of those that have none. */
function describeRules(webhooks: readonly Webhook[]): string[] {
  return [true, false].map((selects) =>
    webhooks
      .filter(({ objectSelector }) => Object.keys(objectSelector).length > 0 === selects)
      .flatMap(({ rules }) =>
        rules.map(({ operations, resources }) => `${operations} ${resources}`),
      )
      .join('; '),
  )
}

test.each([
  ['CREATE', 'pods,pods/status', 'CREATE pods,pods/status', ''],
  ['*', 'pods,pods/ephemeralcontainers', '* pods,pods/ephemeralcontainers', ''],
  ['CONNECT', 'pods/attach,pods/exec', '', 'CONNECT pods/attach,pods/exec'],
  ['*', 'nodes/proxy,pods/portforward', '', '* nodes/proxy,pods/portforward'],
  ['CONNECT,CREATE', 'pods,pods/exec', 'CREATE pods', 'CONNECT,CREATE pods/exec'],
  ['CONNECT', 'pods/*', '', 'CONNECT pods/*'],
  ['*', '*/*', '* */*', 'CONNECT */*'],
  ['*', 'machines/console', '* machines/console', 'CONNECT machines/console'],
  ['UPDATE', 'deployments,deployments/scale', 'UPDATE deployments', 'UPDATE deployments/scale'],
  ['UPDATE', '*/scale', '', 'UPDATE */scale'],
  ['CREATE', 'bindings,pods/binding', '', 'CREATE bindings,pods/binding'],
  ['CREATE', 'pods/eviction,tokenreviews', '', 'CREATE pods/eviction,tokenreviews'],
  ['CREATE', 'pods/*', 'CREATE pods/*', ''],
])(
  'for %s of %s, the selector is on "%s" and off "%s"',
  async (operations, resources, ...rules) => {
    const { validating } = await generated([about(operations, resources)], {
      objectSelector: OPT_OUT,
    })
    expect(describeRules(validating)).toEqual(rules)
  },
)

const BOTH = ['CONNECT,CREATE', 'pods,pods/exec'] as const

test.each<[string, PolicyText, object]>([
  [
    'an image policy',
    about(...BOTH, {
      isValidating: false,
      spec: NOT_REQUIRED,
    }),
    {},
  ],
  ['a namespaced policy', about(...BOTH, { namespace: 'shop' }), {}],
  ['a policy with conditions', about(...BOTH, { spec: { matchConditions: [CONDITION] } }), {}],
  ["a policy under Kyverno's names", about(...BOTH), { baseName: 'kyverno.svc' }],
  ['a policy in a manifest on disk', about(...BOTH), { isStatic: true }],
])('%s gets a second webhook that differs in nothing else', async (_, policy, options) => {
  const [whole] = (await generated([policy], options)).validating
  const { validating } = await generated([policy], { ...options, objectSelector: OPT_OUT })
  expect(describeRules(validating)).toEqual(['CREATE pods', 'CONNECT,CREATE pods/exec'])
  const rest = ({ name, rules, objectSelector, ...webhook }: Webhook) => webhook
  expect(validating.map(rest)).toEqual([rest(whole!), rest(whole!)])
})

test('each of the two webhooks names only the policies that it is for', async () => {
  const policies = [about('CONNECT', 'pods/exec', { name: 'a' }), about('*', 'pods', { name: 'b' })]
  const { validating } = await generated(policies, { objectSelector: OPT_OUT })
  const named = validating.map(({ clientConfig, objectSelector }) => [
    clientConfig.url?.split('/validate/')[1],
    objectSelector,
  ])
  expect(Object.fromEntries(named)).toEqual({ a: {}, b: OPT_OUT })
})

test("a policy's own selector stays on its webhook", async () => {
  const matchConstraints = constraint({ objectSelector: OPT_IN }, { resources: ['pods/binding'] })
  const policy = { isValidating: true, spec: { matchConstraints } }
  const { validating } = await generated([policy], { objectSelector: OPT_OUT })
  expect(validating.map(({ objectSelector }) => objectSelector)).toEqual([OPT_IN])
})

test.each([
  ['CONNECT,CREATE', 'pods,pods/exec', OPT_OUT, /for CONNECT and CREATE of pods\/exec, because/],
  ['*', 'pods/*', OPT_OUT, /for CONNECT of pods\/\*, because/],
  ['CREATE', 'pods/eviction', OPT_IN, /for CREATE of pods\/eviction, because/],
  ['*', 'pods,pods/resize', OPT_IN, /^$/],
  ['CONNECT', 'pods/exec', {}, /^$/],
  ['*', 'deployments/*', OPT_OUT, /^$/],
])(
  "what lint says of a policy's own selector on %s of %s",
  async (verbs, names, selector, said) => {
    const apiGroups = [names.startsWith('pods') ? '' : 'apps']
    const rule = { apiGroups, operations: verbs.split(','), resources: names.split(',') }
    const spec = { matchConstraints: constraint({ objectSelector: selector }, rule) }
    const { warnings } = await load([policyDocument({ isValidating: true, spec })])
    expect(warnings.map(({ message }) => message).join()).toMatch(said)
  },
)

test('an applied webhook that has the selector on exec misses requests', async () => {
  const policy = about(...BOTH)
  const options = { objectSelector: OPT_OUT }
  const needed = await listNeededWebhooks(await compiled(policy), { ...OPTIONS, ...options })
  const findUnsent = (applied: Webhook[]) => {
    const reaches = applied.map((each) => readReach(JSON.parse(JSON.stringify(each))))
    return needed.flatMap(({ webhook }) => findGaps(webhook, reaches).unsent)
  }
  const [whole] = (await generated([policy])).validating
  expect(findUnsent([{ ...whole!, ...options }])).toEqual(['objectSelector requires !skip'])
  expect(findUnsent((await generated([policy], options)).validating)).toEqual([])
})

test.each([
  [
    'a wildcard under a selector that opts in',
    OPT_IN,
    [],
    /enforced for deployments\/scale, whose/,
  ],
  ['no wildcard under a selector that opts out', OPT_OUT, [], /^$/],
  ['no subresource that another rule names', OPT_IN, ['deployments/scale'], /^$/],
])('a warning names %s', async (_, objectSelector, named, said) => {
  const resourceRules = ['deployments/*', ...named].flatMap(
    (each) => constraint({}, { apiGroups: ['apps'], resources: [each] }).resourceRules,
  )
  const policy = { isValidating: true, spec: { matchConstraints: { resourceRules } } }
  const { risks } = await generate([policy], { objectSelector })
  expect(risks.map(({ message }) => message).join()).toMatch(said)
})
