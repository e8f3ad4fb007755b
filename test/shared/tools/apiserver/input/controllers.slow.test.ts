import { describe, expect, test } from 'vitest'
import { DEPLOYMENT, manifest, POD, TEMPLATE, workload } from './manifests.ts'
import { read, type Settings, submit } from './submit.ts'

describe('controllers', () => {
  const job = { template: { spec: { ...TEMPLATE.spec, restartPolicy: 'Never' } } }
  const batch = (kind: string, spec: object) => manifest('batch/v1', kind, 'web', { spec })
  const claim = {
    metadata: { name: 'data' },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  }

  test.each<[string, object, string[], Settings?]>([
    [
      'a Deployment',
      DEPLOYMENT,
      ['ReplicaSet default/web-bbbbbbbbbb', 'Pod default/web-bbbbbbbbbb-*'],
    ],
    [
      'a Deployment without replicas',
      workload('Deployment', { replicas: 0 }),
      ['ReplicaSet default/web-bbbbbbbbbb'],
    ],
    [
      'a StatefulSet',
      workload('StatefulSet', { volumeClaimTemplates: [claim] }),
      ['PersistentVolumeClaim default/data-web-0', 'Pod default/web-0'],
    ],
    [
      'a StatefulSet that has a Pod',
      workload('StatefulSet'),
      ['Pod default/web-1'],
      { cluster: read({ ...POD, metadata: { name: 'web-0' } }) },
    ],
    ['a DaemonSet', workload('DaemonSet'), ['Pod default/web-*']],
    [
      'a ReplicationController',
      manifest('v1', 'ReplicationController', 'web', { spec: { template: TEMPLATE } }),
      ['Pod default/web-*'],
    ],
    [
      'a CronJob',
      batch('CronJob', { schedule: '@daily', jobTemplate: { spec: job } }),
      ['Job default/web-1', 'Pod default/web-1-*'],
    ],
    [
      'an indexed Job',
      batch('Job', { ...job, completionMode: 'Indexed', completions: 2 }),
      ['Pod default/web-0-*'],
    ],
    ['a suspended Job', batch('Job', { ...job, suspend: true }), []],
    ['a dry run', DEPLOYMENT, [], { dryRun: true }],
    ['a run without them', DEPLOYMENT, [], { hasControllers: false }],
  ])('create what belongs to %s', async (_, object, created, input) => {
    const { outcomes } = await submit([object], input)
    expect(outcomes).toEqual([
      expect.stringMatching(/^CREATE/),
      ...created.map((each) => `CREATE ${each}`),
    ])
  })

  test('act as their ServiceAccount, and name the owner', async () => {
    expect((await submit([DEPLOYMENT])).seen.at(-1)).toMatchObject({
      userInfo: {
        username: 'system:serviceaccount:kube-system:replicaset-controller',
        groups: [
          'system:serviceaccounts',
          'system:serviceaccounts:kube-system',
          'system:authenticated',
        ],
      },
      object: {
        metadata: {
          labels: { app: 'web', 'pod-template-hash': 'bbbbbbbbbb' },
          ownerReferences: [{ kind: 'ReplicaSet', name: 'web-bbbbbbbbbb', controller: true }],
        },
      },
    })
  })

  test('tell the containers of an indexed Job their index', async () => {
    const { seen } = await submit([
      batch('Job', { ...job, completionMode: 'Indexed', completions: 2 }),
    ])
    expect(seen.at(-1)?.object).toMatchObject({
      spec: { containers: [{ env: [{ name: 'JOB_COMPLETION_INDEX' }] }] },
    })
  })

  test('find a ServiceAccount that stands after the workload', async () => {
    const template = { ...TEMPLATE, spec: { ...TEMPLATE.spec, serviceAccountName: 'late' } }
    const podAfter = async (...more: object[]) =>
      (await submit([workload('DaemonSet', { template }), ...more], { isComplete: true }))
        .outcomes[1]
    expect(await podAfter()).toContain('serviceaccount "late" not found')
    expect(await podAfter(manifest('v1', 'ServiceAccount', 'late'))).toBe(
      'CREATE Pod default/web-*',
    )
  })
})

describe('scaling', () => {
  test.each([
    ['Deployment', 3, true],
    ['StatefulSet', 3, true],
    ['Deployment', 2, false],
    ['Deployment', 1, false],
  ])('a %s from 2 to %i is followed by a Pod: %s', async (kind, replicas, hasPod) => {
    const { outcomes } = await submit([workload(kind, { replicas: 2 })], {
      subresource: 'scale',
      patch: { type: 'merge', body: { spec: { replicas } } },
    })
    expect(outcomes.slice(1)).toEqual(hasPod ? [expect.stringMatching(/^CREATE Pod default/)] : [])
  })
})
