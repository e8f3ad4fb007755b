import { describe, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { requireTeam } from '#test/fakes/validating.ts'
import {
  audit,
  pod,
  ROLES,
  role,
  run,
  service,
  services,
  stored,
  summarize,
  TEAM,
  useAuditFolder,
} from './validating-setup.ts'

useAuditFolder()

const template = { spec: { template: { metadata: {}, spec: { containers: [] } } } }

describe('a dump', () => {
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'old', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'team', kind: 'ValidatingPolicy' }],
      matchConditions: [
        { name: 'in-shop', expression: "request.namespace == 'shop'" },
        { name: 'old', expression: "object.metadata.name == 'a'" },
      ],
    },
  }
  const guarded = (start: string) =>
    services({
      spec: {
        variables: [{ name: 'appliesToUser', expression: "request.userInfo.username == 'x'" }],
        validations: [{ expression: `${start}object.metadata.?labels.team.hasValue()` }],
      },
    })
  const byUser = {
    matchConditions: [{ name: 'u', expression: "request.userInfo.username != 'x'" }],
  }

  test.each<[string, object[], object[], (string | number)[]]>([
    ['what passes is clean', [services()], [service('a', TEAM)], [0]],
    [
      'so is a cluster-scoped one',
      [requireTeam('team', [ROLES])],
      [role],
      ['ClusterRole admin fail', 1],
    ],
    [
      'so is a custom resource',
      [requireTeam('team', ['gateways.shop.test', 'policies.shop.test'])],
      [stored('shop.test/v2', 'Gateway', 'a'), stored('shop.test/v1', 'Policy', 'b')],
      ['Gateway a fail', 'Policy b fail', 1],
    ],
    [
      'an exception exempts',
      [services(), exception],
      [service('a'), service('b')],
      ['Service a skip', 'Service b fail', 1],
    ],
    [
      'a namespaced policy stays in its namespace',
      [services({ namespace: 'shop' })],
      [service('a'), service('b', { namespace: 'lab' })],
      ['Service a fail', 1],
    ],
    [
      'kube-system is not covered',
      [services()],
      [service('a', { namespace: 'kube-system' })],
      ['Service a not-covered', 0],
    ],
    [
      'a condition that reads the user makes only a failure unknown',
      [services({ spec: byUser })],
      [service('a'), service('b', TEAM)],
      ['Service a unknown', 2],
    ],
    [
      'so does a variable that reads the user and guards every validation',
      [guarded('!variables.appliesToUser || ')],
      [service('a'), service('b', TEAM)],
      ['Service a unknown', 2],
    ],
    [
      'a variable that reads the user and guards nothing makes a pass unknown too',
      [guarded('variables.appliesToUser && ')],
      [service('b', TEAM)],
      ['Service b unknown', 2],
    ],
    [
      'a wildcard over everything judges Pods, and is named',
      [requireTeam('team', ['*.*'])],
      [pod('a'), service('b')],
      ['Pod a fail', '* not-covered', 1],
    ],
    [
      'a Pod is judged with the image of its spec, not the digest that runs',
      [
        requireTeam('team', ['pods', 'services'], {
          validation: { expression: "!object.spec.containers[0].image.endsWith(':latest')" },
        }),
      ],
      [pod('a')],
      ['Pod a fail', 'services not-covered', 1],
    ],
  ])('%s', async (_, policies, objects, expected) => {
    expect(summarize(await audit(policies, objects))).toEqual(expected)
  })

  test.each([
    ['text', `not audited  ${ROLES}`],
    ['html', `${ROLES} are not audited for team`],
    ['csv', `${ROLES} are not audited for team`],
  ])('%s calls a kind that it lacks "not audited"', async (format, said) => {
    const { out, err } = await run([requireTeam('team', [ROLES])], [pod('a')], '-o', format)
    expect(out + err).toContain(said)
  })

  test('Pods and their template give one finding, and a workload without Pods its own', async () => {
    const owned = (kind: string, name: string) => ({ owner: ['apps/v1', kind, name] as const })
    const autogen = { podControllers: { controllers: ['deployments', 'replicasets'] } }
    const { clusters } = await audit(
      [requireTeam('team', ['pods'], { spec: { autogen } })],
      [
        pod('web-1-a', owned('ReplicaSet', 'web-1')),
        pod('web-1-b', owned('ReplicaSet', 'web-1')),
        stored('apps/v1', 'ReplicaSet', 'web-1', owned('Deployment', 'web'), template),
        stored('apps/v1', 'Deployment', 'web', {}, template),
        stored('apps/v1', 'Deployment', 'idle', owned('Operator', 'shop'), template),
      ],
    )
    const finding = { type: 'fail', policyKind: 'ValidatingPolicy', validationIndex: 1 }
    expect(clusters[0]?.workloads).toMatchObject([
      { name: 'idle', findings: [{ ...finding, pods: [] }] },
      { name: 'web', findings: [{ ...finding, pods: ['web-1-a', 'web-1-b'] }] },
    ])
  })

  test('an image policy of the same name keeps its own result', async () => {
    const { metadata, spec } = requireTeam('team', ['pods'], { validation: { expression: 'true' } })
    const validationConfigurations = { required: false, mutateDigest: false, verifyDigest: false }
    const image = {
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ImageValidatingPolicy',
      metadata: { name: metadata.name },
      spec: {
        ...spec,
        validationConfigurations,
        attestors: [],
        matchImageReferences: [{ glob: '*' }],
      },
    }
    const { out, err } = await run(
      [image, requireTeam('team', ['pods'])],
      [pod('a')],
      '--output=openreports',
    )
    expect(parseAllDocuments(out)[0]?.toJS().results, err).toMatchObject([
      { result: 'fail', source: 'KyvernoValidatingPolicy', category: 'Ownership' },
      { result: 'pass', source: 'countersign' },
    ])
  })

  test.each([
    ['opts out', { spec: { evaluation: { background: { enabled: false } } } }, /background/],
    ['matches no creation', { operations: ['UPDATE', 'DELETE'] }, /does not match the creation/],
  ])('a policy that %s is named, and alone it is an error', async (_, options, why) => {
    const report = await audit([services(options), requireTeam('z', [ROLES])], [service('a'), role])
    expect(summarize(report)).toEqual(['ClusterRole admin fail', 1])
    expect(report.policies.find(({ key }) => key === 'team')?.skipped).toMatch(why)
    expect((await run([services(options)], [service('a'), pod('b')])).code).toBe(2)
  })
})
