import { describe, expect, test } from 'vitest'
import {
  eks,
  LOGIN,
  listApiRights,
  listRights,
  rbac,
  server,
  testGrants,
  testNoGrants,
  testRefusals,
  useFolder,
  withTasks,
} from './rbac-setup.ts'

useFolder()

describe('rbac', () => {
  test('an audit only lists, as a group on EKS', async () => {
    const [role, binding] = (await rbac({ controller: { server, eks, audit: true } })).objects
    for (const { verbs } of role.rules) expect(verbs).toEqual(['list'])
    expect(binding.subjects).toMatchObject([{ kind: 'Group', name: 'countersign-controller' }])
  })

  test('a sync writes two objects by name, and Pods in one namespace', async () => {
    const { roles } = await rbac({ controller: { ...LOGIN, sync: true } }, '--test-namespace=empty')
    const [{ rules }, role] = roles
    expect(rules.filter(({ verbs }: { verbs: string[] }) => verbs.join() !== 'list')).toMatchObject(
      [
        { resourceNames: ['mutate.countersign.dev'] },
        { resourceNames: ['validate.countersign.dev'] },
      ],
    )
    expect(role).toMatchObject({
      metadata: { namespace: 'empty' },
      rules: [{ resources: ['pods'] }],
    })
  })

  test('the event sink gets a login of its own', async () => {
    const { names, out } = await rbac({ controller: { server, eks, sync: true } }, '--for=events')
    expect(names).toContain('ServiceAccount countersign-system/countersign-events')
    expect(out).not.toContain('webhookconfigurations')
  })

  const pullSecrets = { ...LOGIN, namespaces: ['countersign-system'] }
  testRefusals([
    [{}, '--for events sync', 'must stand alone'],
    [
      { replacements: {} },
      '--for audit --name countersign-verified',
      'belongs to the verified list',
    ],
    [
      { cidrs: ['203.0.113.0/24'], pullSecrets },
      '--for pull-secrets',
      'tokens of the other logins',
    ],
  ])
})

describe('rbac with replacements', () => {
  test('a refresh may update one role, within one API group, and has no right on webhooks', async () => {
    const cluster = withTasks({ replacements: true })
    expect(await listRights(cluster)).toEqual([
      'countersign-controller get,update clusterroles.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller get clusterrolebindings.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller-replacements * *.verified.countersign.dev *',
      'default create pods. *',
    ])
    const [refresh, audit] = [await rbac(cluster), await rbac(cluster, '--for audit')]
    expect(refresh.roles[0].rules).toEqual(expect.arrayContaining(audit.roles[0].rules))
    expect(JSON.stringify(refresh.roles)).not.toContain('admissionregistration')
  })

  test('a sync may write the last configuration, and cannot add to the list', async () => {
    const rights = await listRights(withTasks({ sync: true }))
    expect(rights.filter((right) => /zzz|verified/.test(right))).toEqual([
      'countersign-controller get,create,patch,delete mutatingwebhookconfigurations.admissionregistration.k8s.io mutate.countersign.dev,zzz.mutate.countersign.dev',
      'countersign-controller get,delete clusterroles.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller get,delete clusterrolebindings.rbac.authorization.k8s.io countersign-verified',
      'countersign-controller-replacements delete mutatingwebhookconfigurations.admissionregistration.k8s.io zzz.mutate.countersign.dev',
    ])
  })
})

describe('rbac --for api', () => {
  testGrants([
    ["resource.Get('v1', 'configmaps', 'shop', 'allowed')", 'shop get configmaps. allowed'],
  ])

  test('grants a namespaced policy its own namespace', async () => {
    const { rights } = await listApiRights("resource.Get('v1', 'configmaps', 'allowed')", 'lab')
    expect(rights).toEqual(['lab get configmaps. allowed'])
  })

  testNoGrants([
    ["resource.List('v1', '*', 'shop')", 'does not name the resource'],
    ["resource.List('v1', 'secrets', '')", 'would reveal the tokens'],
  ])
})
