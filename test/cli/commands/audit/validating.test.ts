import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import { countersign } from '#test/cli/harness.ts'
import { status } from '#test/fakes/report-api.ts'
import { storedMetadata, storedNamespace, writePolicies } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import {
  audit,
  folder,
  ROLES,
  role,
  run,
  service,
  services,
  stored,
  summarize,
  TEAM,
  toTexts,
  useAuditFolder,
  writeProject,
} from './validating-setup.ts'

useAuditFolder()

describe('a dump', () => {
  const checking = (expression: string) => services({ validation: { expression } })
  test.each<[string, object[], object[], (string | number)[]]>([
    ['an object that fails is a finding', [services()], [service('a')], ['Service a fail', 1]],
    [
      'an error is unknown',
      [checking('object.spec.none == 1')],
      [service('a')],
      ['Service a unknown', 2],
    ],
    [
      'a validation that reads the user is unknown, although it passes',
      [checking("request.userInfo.username != 'x'")],
      [service('a')],
      ['Service a unknown', 2],
    ],
    [
      'a kind that it lacks is named',
      [requireTeam('team', ['services', ROLES])],
      [service('a', TEAM)],
      [`${ROLES} not-covered`, 0],
    ],
  ])('%s', async (_, policies, objects, expected) => {
    expect(summarize(await audit(policies, objects))).toEqual(expected)
  })

  test("a finding does not give away the token in a webhook's URL", async () => {
    const messageExpression = "'https://a.test/v1/prod/' + 'hunter' + '2/ivpol/validate'"
    const { out } = await run([services({ validation: { messageExpression } })], [service('a')])
    expect(out).toContain('/v1/prod/(hidden)/ivpol')
  })

  test('a dump with nothing that a policy matches is refused', async () => {
    expect(await run([services()], [role])).toMatchObject({ code: 2, out: '' })
  })

  test.each<[string, object, (string | number)[]]>([
    ['the same policy has nothing new', services(), ['Service a fail', 0]],
    [
      'Deny makes a finding new',
      services({ spec: { validationActions: ['Deny'] } }),
      ['Service a fail new', 1],
    ],
    [
      'a denial of what the dump lacks is unknown',
      requireTeam('team', ['services', ROLES], { spec: { validationActions: ['Deny'] } }),
      ['Service a fail new', `${ROLES} unknown`, 2],
    ],
  ])('under --policies, %s', async (_, proposed, expected) => {
    const next = path.join(folder, 'next')
    await writePolicies(next, toTexts([proposed]))
    expect(summarize(await audit([services()], [service('a')], '--policies', next))).toEqual(
      expected,
    )
  })

  test.each(['text', 'json', 'yaml', 'csv', 'html', 'openreports', 'policyreport'])(
    '-o %s has the findings and what was not listed, and no value of a Secret',
    async (format) => {
      const quoting = (name: string, validation: object) =>
        requireTeam(name, ['secrets'], { validation })
      const policies = [
        requireTeam('team', [ROLES, 'services']),
        quoting('message', { message: 'written', messageExpression: 'string(object.data.key)' }),
        quoting('error', { expression: 'object.data[object.data.key] == ""' }),
      ]
      const secret = stored('v1', 'Secret', 'login', {}, { data: { key: 'aHVudGVyMg' } })
      const { code, out, err } = await run(policies, [role, secret], '-o', format)
      expect(code, err).toBe(2)
      for (const text of ['admin', 'no team', 'login', 'written']) expect(out, err).toContain(text)
      expect(out + err).toContain('the dump has no such objects')
      expect(out + err).not.toContain('aHVudGVyMg')
    },
  )
})

describe('an API server', () => {
  const listable = (name: string, kind: string) => ({
    name,
    kind,
    namespaced: true,
    verbs: ['list'],
  })
  const versions = ['v2', 'v1'].map((version) => ({ groupVersion: `shop.test/${version}` }))
  const carts = { resources: [listable('carts', 'Cart'), { name: 'checks', verbs: ['create'] }] }
  const ANSWERS: Record<string, object> = {
    '/apis': { groups: [{ versions }, { versions: [{ groupVersion: 'down.test/v1' }] }] },
    '/api/v1': { resources: [listable('secrets', 'Secret'), listable('services', 'Service')] },
    '/apis/shop.test/v1': carts,
    '/apis/shop.test/v2': carts,
    '/apis/shop.test/v2/carts': {
      items: [{ metadata: storedMetadata('a') }],
      metadata: { continue: '2' },
    },
    '/apis/shop.test/v2/carts2': { items: [{ metadata: storedMetadata('b') }] },
    '/api/v1/namespaces/shop/services': { items: [{ metadata: storedMetadata('a') }] },
    '/api/v1/pods': { items: [] },
    '/api/v1/namespaces': { items: [storedNamespace('shop')] },
    '/apis/apps/v1/replicasets': { items: [] },
    '/apis/batch/v1/jobs': { items: [] },
  }
  const transport = async (address: string) => {
    const { pathname, searchParams } = new URL(address, 'https://api.test')
    const answer = ANSWERS[pathname + (searchParams.get('continue') ?? '')]
    return answer ? Response.json(answer) : status(pathname.includes('down') ? 503 : 403, 'no')
  }

  test.each<[string, string, (string | number)[], string?]>([
    ['every page is judged, in one version', 'carts.shop.test', ['Cart a fail', 'Cart b fail', 1]],
    [
      'a wildcard in one group is followed',
      '*.shop.test',
      ['Cart a fail', 'Cart b fail', 'checks.shop.test not-covered', 1],
    ],
    ['a CRD that is not installed has no objects', 'carts.none.test', [0]],
    ['a forbidden list is unknown', 'services', ['services unknown', 2]],
    ['a namespaced policy lists only its namespace', 'services', ['Service a fail', 1], 'shop'],
    ['forbidden Secrets are not covered', 'secrets', ['secrets not-covered', 0]],
    ['a group that is down is unknown', 'carts.down.test', ['carts.down.test unknown', 2]],
  ])('%s', async (_, resource, expected, namespace = '') => {
    const policy = requireTeam('team', [resource], namespace ? { namespace } : {})
    const { deployment } = await readDeployment(await writeProject([policy]))
    const { signal } = new AbortController()
    const connect = async () => new KubeClient(transport, signal)
    const targets = deployment.config.clusters.map((cluster) => ({ cluster, connect }))
    const platform = { env: {}, log: () => undefined, hash: nodeHash, maxBodyBytes: 1 }
    expect(summarize(await auditClusters(deployment, targets, { platform, signal }))).toEqual(
      expected,
    )
  })
})

test.each([
  ['audit', 'list'],
  ['events', 'get'],
])(
  'rbac --for %s may %s what policies match, in their namespace, and never Secrets',
  async (task, verb) => {
    const config = await writeProject([
      requireTeam('a', [ROLES, 'secrets', 'pods/exec']),
      requireTeam('b', ['*.*']),
      requireTeam('c', ['services'], { namespace: 'shop' }),
      requireTeam('d', ['nodes'], { operations: ['DELETE'] }),
      requireTeam('e', ['secrets.*']),
    ])
    const { out, err } = await countersign([
      'rbac',
      '--config',
      config,
      '--cluster=prod',
      '--for',
      task,
    ])
    const [{ rules }, own] = parseAllDocuments(out)
      .map((each) => each.toJS())
      .filter((each) => each.rules)
    const rule = (group: string, resource: string) => ({
      apiGroups: [group],
      resources: [resource],
      verbs: [verb],
    })
    expect(rules).toContainEqual(rule('rbac.authorization.k8s.io', 'clusterroles'))
    expect(JSON.stringify(rules)).not.toMatch(/secrets|services|nodes|exec|\*/)
    expect(own).toMatchObject({ metadata: { namespace: 'shop' }, rules: [rule('', 'services')] })
    expect(err.match(/policy \w/g)).toEqual(['policy a', 'policy b', 'policy e'])
  },
)
