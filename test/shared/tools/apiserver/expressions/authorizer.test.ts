import { expect, test } from 'vitest'
import { play } from '../play.ts'
import { CREATE, causeOf, validating, validations } from '../policies/objects.ts'

const apiVersion = 'rbac.authorization.k8s.io/v1'
const DEV = { kind: 'User', name: 'dev' }
const PODS = "group('').resource('pods')"

function role(
  kind: string,
  rule: object = {},
  metadata: object = { name: 'reader', namespace: 'shop' },
) {
  return {
    apiVersion,
    kind,
    metadata,
    rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'], ...rule }],
  }
}

function binding(kind: string, subject: object = DEV, name = 'reader') {
  return {
    apiVersion,
    kind: `${kind}Binding`,
    metadata: { name: 'readers', namespace: 'shop' },
    roleRef: { kind, name },
    subjects: [subject],
  }
}

const granting = (rule: object, subject = DEV) => [
  role('ClusterRole', rule),
  binding('ClusterRole', subject),
]
const IN_SHOP = [role('Role'), binding('Role')]
const AGGREGATED = [
  { ...role('ClusterRole'), rules: [], aggregationRule: { clusterRoleSelectors: [{}] } },
  role('ClusterRole', {}, { name: 'part' }),
  binding('ClusterRole'),
]

function check(objects: object[], target: string, request: object = CREATE) {
  return play(
    [...objects, ...validating(validations(`authorizer.${target}.check('get').allowed()`))],
    request,
  )
}

test.each([
  ['a rule grants what it lists', granting({}), PODS, true],
  ['no other verb', granting({ verbs: ['list'] }), PODS, false],
  ['no other group', granting({ apiGroups: ['apps'] }), PODS, false],
  ['no subresource', granting({}), `${PODS}.subresource('log')`, false],
  ['and to nobody else', granting({}, { kind: 'Group', name: 'dev' }), PODS, false],
  [
    'a wildcard covers a subresource of any resource',
    granting({ resources: ['*/log'] }),
    `${PODS}.subresource('log')`,
    true,
  ],
  ['resourceNames need a name', granting({ resourceNames: ['web'] }), PODS, false],
  [
    'requestResource has that of the request',
    granting({ resources: ['configmaps'], resourceNames: ['settings'] }),
    'requestResource',
    true,
  ],
  ['a RoleBinding counts in its namespace', IN_SHOP, `${PODS}.namespace('shop')`, true],
  ['not in another', IN_SHOP, `${PODS}.namespace('ops')`, false],
  ['nor across all', IN_SHOP, PODS, false],
  [
    'a path may end in a wildcard',
    granting({ nonResourceURLs: ['/logs/*'] }),
    "path('/logs/a')",
    true,
  ],
  ['without one it is exact', granting({ nonResourceURLs: ['/logs'] }), "path('/logs/a')", false],
  ['every user may read discovery', [], "path('/apis/apps')", true],
  ['cluster-admin need not be given', [binding('ClusterRole', DEV, 'cluster-admin')], PODS, true],
  ['an aggregated role has the rules of its parts', AGGREGATED, PODS, true],
])('%s', async (_, objects, target, isAllowed) => {
  const { verdict, assumptions } = await check(objects, target)
  expect(verdict).toBe(isAllowed ? 'admitted' : 'refused')
  expect(assumptions).toEqual(isAllowed ? [] : [expect.stringMatching(/^dev may not get /)])
})

test('system:masters needs no role', async () => {
  const user = { username: 'root', groups: ['system:masters'] }
  expect((await check([], PODS, { ...CREATE, user })).verdict).toBe('admitted')
})

test.each([
  [
    'reader',
    'RBAC: allowed by RoleBinding "readers/shop" of Role "reader" to ServiceAccount "ci/shop"',
  ],
  ['gone', 'RBAC: role.rbac.authorization.k8s.io "gone" not found'],
])('a binding to the role %s gives its reason', async (name, reason) => {
  const decision = `authorizer.serviceAccount('shop', 'ci').${PODS}.namespace('shop').check('get')`
  const objects = [
    role('Role'),
    binding('Role', { kind: 'ServiceAccount', name: 'ci' }, name),
    ...validating(validations(`${decision}.reason() == '${reason}'`)),
  ]
  expect(causeOf(await play(objects, CREATE))).toBe('admitted')
})
