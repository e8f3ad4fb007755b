import { expect, test } from 'vitest'
import { renderPolicy } from '#cli/common/sample-policies/init.ts'
import { PEM } from '#test/shared/policy/documents.ts'
import { CONFIG, POLICY, type SavedFiles, saved } from './saved-project.ts'

const RULE = { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] }

function validating(count: number, getSpec: (at: number) => Record<string, object>): SavedFiles {
  const files = Array.from({ length: count }, (_, at) => {
    const { matchConstraints, ...spec } = getSpec(at)
    const policy = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ValidatingPolicy',
      metadata: { name: `p${at}` },
      spec: {
        matchConstraints: { resourceRules: [RULE], ...matchConstraints },
        validations: [{ expression: 'has(object.metadata.labels)' }],
        ...spec,
      },
    }
    return [`policies/p${at}.json`, JSON.stringify(policy)]
  })
  return Object.fromEntries(files)
}

const PROJECT = { 'countersign.yaml': CONFIG }

function starters(count: number, change = (text: string) => text): SavedFiles {
  const policy = change(renderPolicy({ publicKey: PEM, action: 'Deny' }))
  const names = Array.from({ length: count }, (_, at) => `p${at}`)
  return Object.fromEntries(
    names.map((name) => [`policies/${name}.yaml`, policy.replace('signed-images', name)]),
  )
}

const when = (expression: string) => ({ matchConditions: [{ name: 'a', expression }] })
const notIn = (at: number) => when(`request.namespace != 'lab${at}'`)
const selecting = (operator: string, ...values: string[]) => {
  const matchExpressions = [{ key: 'kubernetes.io/metadata.name', operator, values }]
  return { matchConstraints: { namespaceSelector: { matchExpressions } } }
}
const TIMEOUT = { webhookConfiguration: { timeoutSeconds: 20 } }

async function lint(files: SavedFiles) {
  const { out } = await (await saved(files)).run('lint @')
  expect(out).toContain('no errors')
  return out.split('\n').filter((line) => line.includes('a new Pod'))
}

test.each<[string, SavedFiles, string]>([
  [
    'match conditions',
    validating(6, notIn),
    '@/policies/p0.json:1:1: warning: spec.matchConditions: a new Pod costs 6 calls of the functions, because the API server calls each webhook separately. 6 calls are for policies with match conditions (p0, p1, p2 and 3 more). Move the conditions into the validations',
  ],
  [
    'timeouts',
    validating(6, () => TIMEOUT),
    'with a timeout (p0, p1, p2 and 3 more). Set clusters[].timeouts',
  ],
  ['selectors', validating(6, (at) => selecting('NotIn', `lab${at}`)), 'another kind, selector or'],
  [
    'conditions for one namespace',
    validating(6, (at) => when(`request.namespace == 'shop' && request.name != 'n${at}'`)),
    '6 calls',
  ],
  [
    'selectors that have one namespace in common',
    validating(6, (at) => selecting('In', `team${at}`, '1prod')),
    '6 calls',
  ],
  [
    'selectors whose labels one namespace can all have',
    validating(6, (at) => ({
      matchConstraints: { namespaceSelector: { matchLabels: { [`a${at}`]: 'b' } } },
    })),
    '6 calls',
  ],
  [
    'image policies with match conditions, which must not move into validations',
    Object.fromEntries(
      ['a', 'b', 'c'].map((name) => [
        `${name}.yaml`,
        `${POLICY.replace('ours', name)}  matchConditions: [{ name: new, expression: "request.name != '${name}'" }]\n`,
      ]),
    ),
    '6 calls are for image policies with match conditions (a, b, c). Policies share',
  ],
  [
    'image policies that could take evidence from each other',
    { ...PROJECT, ...starters(3, (text) => text.replace('.flatten()', '[0]')) },
    "6 calls are for image policies whose `required` another policy's signer could satisfy",
  ],
  ['different match conditions, in a project', { ...PROJECT, ...validating(6, notIn) }, '6 calls'],
  [
    'both phases of an image policy, in the cluster where they add up',
    {
      ...validating(4, notIn),
      'policies/a.yaml': POLICY,
      'countersign.yaml': `${CONFIG}    policies: [ours]\n  - { name: strict, tokens: ["${'b'.repeat(64)}"] }\n`,
    },
    'a new Pod in cluster strict costs 6 calls',
  ],
])('lint warns of a Pod that costs more than five calls because of %s', async (_, files, text) => {
  expect(await lint(files)).toEqual([expect.stringContaining(text)])
})

test.each<[string, SavedFiles]>([
  ["ten copies of init's policy, in a project", { ...PROJECT, ...starters(10) }],
  ['equal match conditions, in a project', { ...PROJECT, ...validating(9, () => notIn(0)) }],
  ['five calls', validating(5, notIn)],
  ['policies that share a webhook', validating(9, () => ({}))],
  ['selectors for different namespaces', validating(9, (at) => selecting('In', `team${at}`))],
  [
    'conditions for different namespaces',
    validating(9, (at) => when(`request.namespace == 't${at}'`)),
  ],
  [
    'conditions on different labels',
    validating(9, (at) => when(`object.metadata.labels.team == 't${at}'`)),
  ],
  [
    'webhooks for another kind',
    validating(9, () => ({
      ...TIMEOUT,
      matchConstraints: { resourceRules: [{ ...RULE, resources: ['services'] }] },
    })),
  ],
])('lint does not warn of %s', async (_, files) => {
  expect(await lint(files)).toEqual([])
})
