import { describe, expect, test } from 'vitest'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup } from '../setup.ts'
import { of, type Row, startTemplates, TEAM, team, ZERO } from './setup.ts'

const { world, signed, unsigned, audit, workload, goodPod, child, revision, idle } =
  await startTemplates()

testVariants<[string, object[], string[]]>(
  [
    ['no revisions', [revision('', 'bad'), revision('', 'good')], ['unknown-revision']],
    ['one revision missing', [revision('2', 'bad'), revision('', 'good')], ['unknown-revision']],
    ['equal revisions', [revision('2', 'bad'), revision('2', 'good')], ['unknown-revision']],
    ['a highest revision', [revision('1', 'bad'), revision('2', 'good')], []],
    [
      'no revisions in an excluded namespace',
      (['bad', 'good'] as const).map((is) => revision('', is, { namespace: 'kube-system' })),
      [],
    ],
  ],
  oneIn(3),
)(
  'an idle custom workload with %s is warned of only if its next Pod is unknown',
  async (_, objects, expected) => {
    const { found, workloads } = await audit([goodPod(), ...objects])
    expect(found).toEqual([0])
    expect(workloads.flatMap(({ warnings = [] }) => warnings.map(({ type }) => type))).toEqual(
      expected,
    )
  },
)

/** With autogen, the workloads themselves would fail, and these rows are about their Pods. */
const ONLY_PODS = '  autogen: {podControllers: {controllers: []}}'

describe.each<[string, Setup]>([
  ['an image policy', { policies: [policyText(world.keys, { spec: ONLY_PODS })] }],
  ['a ValidatingPolicy', { policies: [team()] }],
])('under %s', (_, setup) => {
  testVariants<Row>(
    [
      ...[
        'Deployment',
        'StatefulSet',
        'ReplicaSet',
        'ReplicationController',
        'DaemonSet',
        'CronJob',
        'Job',
      ].map(
        (kind): Row => [
          `a ${kind} without Pods is judged`,
          [
            workload(kind, 'bad', 'bad', { spec: { ...ZERO, suspend: true } }),
            workload(kind, 'good', 'good'),
          ],
          ['bad fail', 1],
        ],
      ),
      [
        'a Deployment whose Pods are all refused fails once',
        [workload('Deployment', 'web', 'bad'), child('web-1', 'bad')],
        ['web fail', 1],
      ],
      [
        'an old ReplicaSet is not judged',
        [workload('Deployment', 'web', 'good', { spec: ZERO }), child('web-1', 'bad', ZERO)],
        [0],
      ],
      ['a custom workload without replicas fails', [revision('', 'bad')], ['canary fail', 1]],
      [
        'the highest revision of an idle Rollout fails',
        [revision('10', 'bad'), revision('9', 'good')],
        ['canary fail', 1],
      ],
      [
        'a revision without replicas does not count beside one that has some',
        [revision('2', 'bad'), revision('1', 'good', { spec: { replicas: 1 } })],
        [0],
      ],
      [
        'an Experiment that has ended does not count',
        [revision('1', 'bad', {}, 'Experiment')],
        [0],
      ],
      [
        'a finished Job is not judged',
        [
          workload('Job', 'done', 'bad', {
            status: { conditions: [{ type: 'Failed', status: 'True' }] },
          }),
        ],
        [0],
      ],
      [
        'a workload that is being deleted is not judged',
        [
          workload('CronJob', 'gone', 'bad', {
            metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' },
          }),
        ],
        [0],
      ],
      [
        "a CronJob's unfinished Job is judged by its own template",
        [
          workload('CronJob', 'nightly', 'good'),
          workload('Job', 'nightly-1', 'bad', of('CronJob', 'nightly')),
        ],
        ['nightly fail', 1],
      ],
      [
        'a paused Deployment is also judged by the ReplicaSet that it would scale up',
        [
          workload('Deployment', 'web', 'good', { spec: { ...ZERO, paused: true } }),
          child('web-1', 'good', ZERO, { creationTimestamp: '2026-01-01T00:00:00Z' }),
          child('web-2', 'bad', ZERO, { creationTimestamp: '2026-01-02T00:00:00Z' }),
        ],
        ['web fail', 1],
      ],
      [
        'a rollout that has not reached the Pods cannot restart',
        [
          workload('Deployment', 'web', 'bad'),
          child('web-1', 'good'),
          goodPod(of('ReplicaSet', 'web-1')),
        ],
        ['web cannot-restart', 1],
      ],
      [
        'a StatefulSet under OnDelete cannot restart',
        [
          workload('StatefulSet', 'db', 'bad', { status: { updateRevision: 'db-2' } }),
          goodPod({ ...of('StatefulSet', 'db'), labels: { 'controller-revision-hash': 'db-1' } }),
        ],
        ['db cannot-restart', 1],
      ],
      [
        'a CronJob whose running Job is older cannot restart',
        [
          workload('CronJob', 'nightly', 'bad'),
          workload('Job', 'nightly-1', 'good', of('CronJob', 'nightly')),
          goodPod(of('Job', 'nightly-1')),
        ],
        ['nightly cannot-restart', 1],
      ],
      [
        'a finding in the Pods is not repeated for their template',
        [
          workload('DaemonSet', 'agent', 'bad'),
          runningPod('agent-a', [runs(unsigned)], of('DaemonSet', 'agent')),
        ],
        ['agent fail', 1],
      ],
      [
        'what another webhook has changed in the Pods of the same template counts',
        [
          workload('Deployment', 'web', 'bad'),
          child('web-1', 'bad'),
          goodPod(of('ReplicaSet', 'web-1')),
        ],
        [0],
      ],
      [
        'a change by hand to a Pod does not count for its template',
        [
          workload('Job', 'once', 'bad'),
          {
            ...goodPod(),
            metadata: {
              ...storedMetadata('running', { ...of('Job', 'once'), labels: TEAM }),
              managedFields: ['controller', 'kubectl'].map((manager) => ({
                manager,
                fieldsV1: { 'f:spec': {} },
              })),
            },
          },
        ],
        ['once cannot-restart', 1],
      ],
      [
        'a workload in kube-system is not covered',
        [workload('CronJob', 'own', 'bad', { namespace: 'kube-system' })],
        ['own not-covered', 0],
      ],
    ],
    oneIn(3),
  )('%s', async (_, objects, expected) => {
    const other = runningPod('other', [runs(signed)], { labels: TEAM })
    expect((await audit([other, ...objects], setup)).found).toEqual(expected)
  })
})

test('the finding has the digest to sign, and what passes is named', async () => {
  const { workloads } = await audit([...idle('bad'), workload('Job', 'once', 'good')])
  const images = [{ image: unsigned.tagged, digest: unsigned.digest }]
  expect(workloads.slice(0, 2)).toMatchObject([
    {
      isIdle: true,
      findings: [{ images, pods: [], template: { kind: 'CronJob', name: 'nightly' } }],
    },
    { isIdle: true, passed: ['signed'] },
  ])
})

test.each([
  ['whose tag is gone cannot restart', `${signed.reference}:gone`, ['once cannot-restart', 1]],
  ['whose image is no reference is unknown', 'no image', ['once unknown', 2]],
])('a template %s', async (_, image, expected) => {
  const spec = { template: { spec: { containers: [{ name: 'c0', image }] } } }
  expect((await audit([goodPod(), workload('Job', 'once', 'good', { spec })])).found).toEqual(
    expected,
  )
})

testVariants(
  [
    ['its owner', "object.metadata.ownerReferences[0].kind == 'Job'"],
    ['its name', "object.metadata.name.startsWith('nightly-')"],
    ["its controller's labels", "'batch.kubernetes.io/job-name' in object.metadata.labels"],
    ['its service account', "object.spec.serviceAccountName == 'default'"],
    ['its token', 'object.spec.volumes.exists(v, has(v.projected))'],
    ['no empty list', '!has(object.spec.initContainers)'],
  ],
  oneIn(3),
)('the Pod that a CronJob would make has %s', async (_, expression) => {
  const { workloads } = await audit(idle('good'), { policies: [team({ expression })] })
  expect(workloads[0]).toMatchObject({ name: 'nightly', findings: [], passedValidating: ['team'] })
})

test('a policy about Jobs judges the Job that a CronJob would make', async () => {
  const validation = { expression: 'object.spec.backoffLimit < 6' }
  const policies = [requireTeam('retries', ['jobs.batch'], { validation }), team()]
  const { workloads } = await audit(idle('good'), { policies })
  expect(workloads[0]?.findings).toMatchObject([{ message: 'a new Job would fail: no team' }])
})

test('an exception for an idle workload is a skip', async () => {
  const expression = "object.metadata.name.startsWith('nightly')"
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'waiver', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'nightly', expression }],
    },
  }
  const { found } = await audit(idle('bad'), { policies: [policyText(world.keys), exception] })
  expect(found).toEqual(['nightly skip', 0])
})
