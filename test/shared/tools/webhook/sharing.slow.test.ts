import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { planAudit } from '#shared/tools/fleet/audit/policies.ts'
import { getWebhooks } from '#shared/tools/scan/kyverno/webhooks.ts'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { listNeededWebhooks } from '#shared/tools/webhook/generate.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { getRoute } from '#shared/tools/webhook/url.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { describeVariants, firstOfEach, oneIn, testVariants } from '#test/runner/variants.ts'
import { PEM } from '#test/shared/policy/documents.ts'
import { POD_RULE, policyDocument } from './policies.ts'
import {
  ALL,
  COUNT,
  generate,
  isShared,
  listGroups,
  OUTSIDE_LAB,
  PARTIAL,
  toJson,
  verifying,
  WITHOUT_LIST,
} from './sharing-fixtures.ts'
import { subjectOf, withCondition } from './verified-list/setup.ts'

const WITH_LIST = {}
function starter(name: string, spec: object = {}): object {
  const policy = parse(renderPolicy({ publicKey: PEM, action: 'Deny' }))
  return { ...policy, metadata: { name }, spec: { ...policy.spec, ...spec } }
}

const validating = (name: string, spec: object = {}) =>
  policyDocument({ name, isValidating: true, spec: { ...OUTSIDE_LAB, ...spec } })

describeVariants([
  ['without', WITHOUT_LIST],
  ['with', WITH_LIST],
])('%s the verified list', (_, settings) => {
  const NAMES = [...'abcde']

  test("five copies of init's policy have one webhook in each phase, which sends each all it needs", async () => {
    const { configurations, policies, options } = await generate(
      NAMES.map((name) => starter(name)),
      settings,
    )
    expect(configurations.map(listGroups).filter(Boolean)).toEqual([
      NAMES.join('+'),
      NAMES.join('+'),
    ])
    const applied = configurations.flatMap(({ webhooks }) => webhooks)
    for (const { phase, webhook } of await listNeededWebhooks(policies, options)) {
      const own = applied.filter((each) => getRoute(toJson(each))[1] === phase)
      expect(findGaps(webhook, own.map(toJson).map(readReach))).toEqual({ unsent: [], weaker: [] })
    }
  })
})

const WITHOUT_AUTOGEN = ['pods', 'podtemplates']

testVariants<[string, object, string]>(
  [
    ['nothing', {}, 'a+b+c'],
    [
      'its resources',
      {
        matchConstraints: {
          resourceRules: [{ ...POD_RULE, resources: ['pods', 'replicationcontrollers'] }],
        },
      },
      'a+b+c',
    ],
    ['its match conditions', withCondition("request.namespace != 'test'"), 'a+b c'],
    ['having no match conditions', { matchConditions: [] }, 'a+b c'],
    ['its failurePolicy', { failurePolicy: 'Ignore' }, 'a+b c'],
    ['its trial', { validationActions: ['Audit'] }, 'a+b c'],
    ['a timeout', { webhookConfiguration: { timeoutSeconds: 10 } }, 'a+b c'],
    [
      'a selector',
      {
        matchConstraints: {
          resourceRules: [{ ...POD_RULE, resources: WITHOUT_AUTOGEN }],
          objectSelector: { matchLabels: { a: 'b' } },
        },
      },
      'a+b c',
    ],
  ],
  oneIn(4),
)('the webhooks of three ValidatingPolicies, if one differs in %s', async (_, spec, groups) => {
  // A rule with autogen would give the condition another form than it has in the other policy.
  const base = {
    matchConstraints: { resourceRules: [{ ...POD_RULE, resources: WITHOUT_AUTOGEN }] },
  }
  const all = [validating('a', base), validating('b', base), validating('c', { ...base, ...spec })]
  expect(listGroups((await generate(all)).validating)).toBe(groups)
})

test('a policy on trial does not share with one that denies and fails open', async () => {
  const open = validating('a', { failurePolicy: 'Ignore' })
  const trial = validating('b', { failurePolicy: 'Ignore', validationActions: ['Audit'] })
  expect(listGroups((await generate([open, trial])).validating)).toBe('a b')
})

test('MutatingPolicies keep their webhooks, between which the API server fills in defaults', async () => {
  const policies = ['a', 'b'].map((name) => labelling(name, name, '1', OUTSIDE_LAB))
  expect(listGroups((await generate(policies)).mutating)).toBe('a b')
})

describe("no other policy's signer can satisfy `required`", () => {
  const covering = (glob: string) => ({ matchImageReferences: [{ glob }] })

  test('so does one that leaves out the images of its extractor', async () => {
    const images = [{ name: 'more', expression: '[string(object.metadata.name)]' }]
    expect(await isShared(`${ALL}.all(i, ${COUNT} > 0)`, { images })).toBe(false)
  })

  test('a default-deny policy joins the signers, and parts none of them from the others', async () => {
    expect(await isShared('true')).toBe(true)
    const { validating } = await generate([verifying('a', PARTIAL), verifying('b', 'true')])
    expect(listGroups(validating)).toBe('a+b')
  })

  test('a policy without `required` shares', async () => {
    expect(await isShared(PARTIAL, { validationConfigurations: { required: false } })).toBe(true)
  })

  testVariants(
    [
      ['r.example/shop/*', 'r.example/vendor/*', true],
      ['r.example/shop/*', 'other.example/shop/*', true],
      ['docker.io/shop/*', 'docker.io/vendor/*', true],
      ['r.example/shop/*', 'r.example/*', false],
      ['r.example/shop/*', 'r.example/sh*', false],
      ['r.example/shop/*', 'r.example/{shop,vendor}/*', false],
      ['r.example/shop/*', 'r.example:443/shop/*', false],
      ['r.example/shop/*', '*/shop/*', false],
      ['docker.io/shop/*', 'shop/*', false],
      ['docker.io/library/*', 'index.docker.io/nginx:*', false],
    ],
    firstOfEach((row) => String(row.at(-1))),
  )('whether a policy for %s shares with one for %s is %s', async (own, other, expected) => {
    expect(await isShared(PARTIAL, covering(own), covering(other))).toBe(expected)
  })

  test('an audit and a scan group the policies as the webhooks do', async () => {
    const relying = starter('c', { validations: [{ expression: 'variables.unsigned.size() < 2' }] })
    const { validating, policies, subject } = await generate([starter('a'), starter('b'), relying])
    const { routes } = await planAudit(policies, subject.cluster)
    const scanned = await getWebhooks(policies, subject.cluster)
    expect([
      listGroups(validating),
      routes
        .map(({ policies = [] }) => policies.join('+'))
        .sort()
        .join(' '),
      scanned
        .map(({ keys }) => keys.join('+'))
        .sort()
        .join(' '),
    ]).toEqual(Array(3).fill('a+b c'))
  })
})

describe('with the verified list', () => {
  const further = (expression: string) => ({
    validations: [{ expression: 'variables.unsigned.size() == 0' }, { expression }],
  })
  const audits = { validationActions: ['Audit'] }

  test.each<[string, object, string[]]>([
    ['cannot use the list', further('has(object.metadata.labels)'), ['a+b']],
    [
      'keeps every image in an entry',
      { matchImageReferences: [{ expression: 'true' }] },
      ['a+b', 'c'],
    ],
    ['only audits', audits, ['a+b', 'c']],
  ])('a policy that %s leaves the others their own list', async (_, spec, expected) => {
    const subject = await subjectOf([starter('a'), starter('b'), starter('c', spec)])
    const { lists } = await findVerifiedLists(subject)
    const names = lists.map(({ policies }) => policies.map(({ name }) => name).join('+'))
    expect(names.sort()).toEqual(expected)
  })

  test('a match condition that may fail is repeated once in the condition of the list', async () => {
    const fallible = withCondition("object.metadata.labels.tier == 'web'")
    const { validating } = await generate(
      [starter('a', fallible), starter('b', fallible)],
      WITH_LIST,
    )
    const [webhook, ...others] = validating.webhooks
    expect(others).toEqual([])
    expect(webhook?.matchConditions?.at(-1)?.expression.match(/labels\.tier/g)).toHaveLength(1)
  })
})
