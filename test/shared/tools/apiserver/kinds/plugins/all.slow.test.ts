import { describe, expect, test } from 'vitest'
import { claim, manifest, merge, playSituation, pod, testExamples } from '../../examples.ts'
import { play } from '../../play.ts'
import { OBJECT_EXAMPLES } from './object-examples.ts'
import { POD_EXAMPLES } from './pod-examples.ts'
import { RESOURCE_EXAMPLES } from './resource-examples.ts'
import { modes, SECURITY_EXAMPLES } from './security-examples.ts'

const DEFAULT = manifest('v1 Namespace', 'default')
const quota = (pods: number) => manifest('v1 ResourceQuota', 'q', { spec: { hard: { pods } } })

testExamples({ ...POD_EXAMPLES, ...OBJECT_EXAMPLES, ...RESOURCE_EXAMPLES, ...SECURITY_EXAMPLES })

testExamples({
  'a ResourceQuota without status': [
    {
      name: 'counts the given objects',
      given: [quota(1), pod({}, {}, { name: 'other' })],
      object: pod(),
      refusal: 'exceeded quota: q, requested: pods=1, used: pods=1, limited: pods=1',
    },
    {
      name: 'leaves out Pods that have ended',
      given: [quota(1), { ...pod({}, {}, { name: 'other' }), status: { phase: 'Failed' } }],
      object: pod(),
    },
  ],
  'several default classes': [
    {
      name: 'the newest wins, then the first by name',
      given: Object.entries({ a: 2020, c: 2021, b: 2021 }).map(([name, year]) =>
        manifest(
          'storage.k8s.io/v1 StorageClass',
          name,
          { provisioner: 'disk' },
          {
            creationTimestamp: `${year}-01-01T00:00:00Z`,
            annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' },
          },
        ),
      ),
      object: claim('1Gi'),
      fields: { 'spec.storageClassName': 'b' },
    },
  ],
})

describe('in a cluster that is known in part', () => {
  test.each([
    [
      'ServiceAccount default/bot, which was not given, exists with default settings',
      { object: pod({ serviceAccountName: 'bot' }) },
    ],
    [
      'PriorityClass high, which was not given, exists with the value 9',
      { object: pod({ priorityClassName: 'high', priority: 9 }) },
    ],
    [
      'RuntimeClass vm, which was not given, exists and adds nothing to the Pod',
      { object: pod({ runtimeClassName: 'vm', overhead: { cpu: 1 } }) },
    ],
    [
      'StorageClass disk, which was not given, allows volume expansion',
      {
        operation: 'UPDATE',
        stored: { ...claim('1Gi', { storageClassName: 'disk' }), status: { phase: 'Bound' } },
        patch: merge(claim('2Gi')),
      },
    ],
  ])('it is assumed that %s', async (assumption, request) => {
    expect(await play([DEFAULT], request)).toMatchObject({
      verdict: 'admitted',
      assumptions: [assumption],
    })
  })

  test('the usage of a quota without status is an assumption', async () => {
    expect((await play([DEFAULT, quota(1)], { object: pod() })).assumptions).toEqual([
      'only the objects given count against ResourceQuota default/q, which has no status',
    ])
  })

  test('a misspelt system PriorityClass is not assumed to exist', async () => {
    const { status } = await play([], { object: pod({ priorityClassName: 'system-critical' }) })
    expect(status.code).toBe(403)
  })
})

test('the default namespace cannot be deleted', async () => {
  const { status } = await play([], { operation: 'DELETE', stored: DEFAULT, name: 'default' })
  expect(status.message).toBe(
    'namespaces "default" is forbidden: this namespace may not be deleted',
  )
})

test('PodSecurity notes its level and what it audits', async () => {
  const result = await playSituation({
    labels: modes({ audit: 'baseline' }),
    object: pod({ hostPID: true }),
  })
  expect(result.auditAnnotations).toEqual({
    'pod-security.kubernetes.io/enforce-policy': 'privileged:latest',
    'pod-security.kubernetes.io/audit-violations':
      'would violate PodSecurity "baseline:latest": host namespaces (hostPID=true)',
  })
})

test.each([
  {
    name: 'latest is the version of the server',
    enforce: 'baseline',
    minor: 33,
    verdict: 'admitted',
  },
  { name: 'a misspelt level is the strictest', enforce: 'basline', minor: 33, verdict: 'refused' },
])('to PodSecurity, $name', async ({ enforce, minor, verdict }) => {
  const namespace = manifest('v1 Namespace', 'default', {}, { labels: modes({ enforce }) })
  const object = pod({}, { startupProbe: { tcpSocket: { host: 'a.test', port: 1 } } })
  expect((await play([namespace], { object }, { minor })).verdict).toBe(verdict)
})
