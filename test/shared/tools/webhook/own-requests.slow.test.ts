import { expect, test } from 'vitest'
import { findGaps } from '#shared/tools/webhook/gaps.ts'
import { NOT_API_SERVER } from '#shared/tools/webhook/own-requests.ts'
import { readReach } from '#shared/tools/webhook/reach.ts'
import { type Asked, callOf } from './api-server.ts'
import { generate } from './generate-setup.ts'
import { ADDRESS, ALL, about, getWebhooks, NETWORKING } from './own-requests-fixtures.ts'
import type { PolicyText } from './policies.ts'

const RBAC = 'rbac.authorization.k8s.io'

const ROLE = { group: RBAC, resource: 'clusterroles' }
const NAMESPACE = { group: '', resource: 'namespaces' }
test.each<[string, PolicyText, Partial<Asked>, boolean]>([
  ['its IPAddress to an image policy', about('*', '*', { isValidating: false }), {}, false],
  [
    'its IPAddress to a policy that fails open',
    about('*', '*', { spec: { failurePolicy: 'Ignore' } }),
    {},
    false,
  ],
  ['its IPAddress to a policy that names those', about(NETWORKING, 'ipaddresses'), {}, true],
  ["an administrator's IPAddress", ALL, { user: 'jane' }, true],
  ['the IPAddress of a user with its name and no group', ALL, { groups: [] }, true],
  ['its default role to a policy that names roles', about(RBAC, 'clusterroles'), ROLE, false],
  ['its own Namespace', ALL, { ...NAMESPACE, namespace: 'kube-public' }, false],
  ['a Namespace that it creates for a user', ALL, { ...NAMESPACE, namespace: 'team-a' }, true],
])('whether the API server sends %s', async (_, policy, request, isSent) => {
  const calls = (await getWebhooks(policy)).map((each) => callOf(each, { ...ADDRESS, ...request }))
  expect(calls).not.toContain('refused')
  expect(calls.some((call) => call !== 'not called')).toBe(isSent)
})

test('a policy that names IPAddresses does not bring them to the wildcard of another', async () => {
  const named = about(NETWORKING, 'ipaddresses', { name: 'named' })
  const called = (await getWebhooks(ALL, named)).filter(
    (each) => callOf(each, ADDRESS) !== 'not called',
  )
  expect(called.map(({ clientConfig }) => clientConfig.url?.split('/validate/')[1])).toEqual([
    'named',
  ])
})

test.each([
  ['Pods', about('', 'pods')],
  ['all workloads', about('apps', '*')],
  ['ConfigMaps outside kube-system', about('', 'configmaps')],
  ['the Services of one team', about('', 'services', { namespace: 'shop' })],
])('a webhook for %s has no such condition', async (_, policy) => {
  expect(JSON.stringify(await getWebhooks(policy))).not.toContain(NOT_API_SERVER)
})

test.each([
  ['no gap for Ingresses', 'ingresses', []],
  ['a gap for IPAddresses', 'ipaddresses', [`match condition "${NOT_API_SERVER}" is out of date`]],
])('the condition of a shared webhook is %s', async (_, resource, unsent) => {
  const [needed] = await getWebhooks(about(NETWORKING, resource))
  const applied = readReach(
    JSON.parse(JSON.stringify((await getWebhooks(about(NETWORKING, '*')))[0])),
  )
  expect(findGaps(needed!, [applied]).unsent).toEqual(unsent)
})

test.each([
  [NETWORKING, '*', /own writes of ipaddresses, servicecidrs, because/],
  [NETWORKING, 'ipaddresses', /^$/],
  [NETWORKING, 'ingresses', /^$/],
])('which skipped writes a note names for %s/%s', async (group, resource, said) => {
  const { notes } = await generate([about(group, resource)])
  expect(notes.map(({ message }) => message).join()).toMatch(said)
})
