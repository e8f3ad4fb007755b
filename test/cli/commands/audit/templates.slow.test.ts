import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import {
  type PodOptions,
  runningPod,
  storedMetadata,
  storedNamespace,
} from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { storedRun, storedWorkload } from '#test/fakes/workloads.ts'
import { policyText } from '#test/fakes/world.ts'
import { runs, type Setup, startAudits } from './setup.ts'

const { world, signed, unsigned, run, audit } = await startAudits()

type Row = [string, object[], (string | number)[]]

const TEAM = { team: 'a' }
const GROUPS: Record<string, string> = {
  CronJob: 'batch/',
  Job: 'batch/',
  ReplicationController: '',
}
const versionOf = (kind: string) => `${GROUPS[kind] ?? 'apps/'}v1`
const of = (kind: string, name: string): PodOptions => ({ owner: [versionOf(kind), kind, name] })

interface Options extends PodOptions {
  spec?: object
  status?: object
  metadata?: object
}

/** A workload whose template passes both policies, or neither. */
function workload(kind: string, name: string, is: 'good' | 'bad', options: Options = {}) {
  const [image, labels] = is === 'good' ? [signed.tagged, TEAM] : [unsigned.tagged, {}]
  const template = { metadata: { labels }, spec: { containers: [{ name: 'c0', image }] } }
  const spec = kind === 'CronJob' ? { jobTemplate: { spec: { template } } } : { template }
  return {
    apiVersion: versionOf(kind),
    kind,
    metadata: { ...storedMetadata(name, options), ...options.metadata },
    spec: { ...spec, ...options.spec },
    status: options.status ?? {},
  }
}

const goodPod = (options: PodOptions = {}) =>
  runningPod('running', [runs(signed)], { ...options, labels: { ...TEAM, ...options.labels } })
const withoutAutogen = { autogen: { podControllers: { controllers: [] } } }
const team = (validation = {}) =>
  requireTeam('team', ['pods'], { validation, spec: withoutAutogen })
const ZERO = { replicas: 0 }
const child = (name: string, is: 'good' | 'bad', spec = {}, metadata = {}) =>
  workload('ReplicaSet', name, is, { ...of('Deployment', 'web'), spec, metadata })

/** A ReplicaSet of the custom workload `canary`. */
function revision(number: string, is: 'good' | 'bad', options: Options = {}, kind = 'Rollout') {
  const annotations = { 'rollout.argoproj.io/revision': number }
  return workload('ReplicaSet', `canary-${is}`, is, {
    owner: ['argoproj.io/v1alpha1', kind, 'canary'],
    spec: ZERO,
    metadata: { annotations },
    ...options,
  })
}

test.each<[string, object[], string[]]>([
  ['no revisions', [revision('', 'bad'), revision('', 'good')], ['unknown-revision']],
  ['one revision missing', [revision('2', 'bad'), revision('', 'good')], ['unknown-revision']],
  ['equal revisions', [revision('2', 'bad'), revision('2', 'good')], ['unknown-revision']],
  ['a highest revision', [revision('1', 'bad'), revision('2', 'good')], []],
  [
    'no revisions in an excluded namespace',
    (['bad', 'good'] as const).map((is) => revision('', is, { namespace: 'kube-system' })),
    [],
  ],
])(
  'an idle custom workload with %s is warned of only if its next Pod is unknown',
  async (_, objects, expected) => {
    const { found, workloads } = await audit([goodPod(), ...objects])
    expect(found).toEqual([0])
    expect(workloads.flatMap(({ warnings = [] }) => warnings.map(({ type }) => type))).toEqual(
      expected,
    )
  },
)

describe.each<[string, Setup]>([
  ['an image policy', {}],
  ['a ValidatingPolicy', { policies: [team()] }],
])('under %s', (_, setup) => {
  test.each<Row>([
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
    ['an Experiment that has ended does not count', [revision('1', 'bad', {}, 'Experiment')], [0]],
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
  ])('%s', async (_, objects, expected) => {
    const other = runningPod('other', [runs(signed)], { labels: TEAM })
    expect((await audit([other, ...objects], setup)).found).toEqual(expected)
  })
})

const idle = (is: 'good' | 'bad') => [goodPod(), workload('CronJob', 'nightly', is)]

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

test.each([
  ['its owner', "object.metadata.ownerReferences[0].kind == 'Job'"],
  ['its name', "object.metadata.name.startsWith('nightly-')"],
  ["its controller's labels", "'batch.kubernetes.io/job-name' in object.metadata.labels"],
  ['its service account', "object.spec.serviceAccountName == 'default'"],
  ['its token', 'object.spec.volumes.exists(v, has(v.projected))'],
  ['no empty list', '!has(object.spec.initContainers)'],
])('the Pod that a CronJob would make has %s', async (_, expression) => {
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

describe('a what-if from Audit to Deny', () => {
  const withAction = (policy: object | string, action: string) =>
    typeof policy === 'string'
      ? policy.replace('spec:\n', `spec:\n  validationActions: [${action}]\n`)
      : { ...policy, spec: { ...(policy as { spec: object }).spec, validationActions: [action] } }
  const waive = (kind: string, name: string, expression: string) => ({
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'waiver', namespace: 'shop' },
    spec: { policyRefs: [{ name, kind }], matchConditions: [{ name: 'only', expression }] },
  })
  const signedPolicy = policyText(world.keys).replace(', pods/ephemeralcontainers', '')
  const elsewhere = waive(
    'ImageValidatingPolicy',
    'signed',
    "'pod-template-hash' in object.metadata.?labels.orValue({}) && request.namespace == 'elsewhere'",
  )
  const ofJobs = waive(
    'ImageValidatingPolicy',
    'signed',
    "object.metadata.?ownerReferences.orValue([]).exists(o, o.kind == 'Job')",
  )
  const rollout = (is: 'good' | 'bad', pod: object) => [
    workload('Deployment', 'web', is),
    child('web-1', is),
    pod,
  ]
  const withoutTeam = runningPod('running', [runs(signed)], of('ReplicaSet', 'web-1'))
  const scheduled = {
    ...withoutTeam,
    spec: { ...(withoutTeam.spec as object), nodeName: 'node-1' },
  }
  const ranked = {
    template: {
      spec: { priorityClassName: 'high', containers: [{ name: 'c0', image: signed.tagged }] },
    },
  }
  const opened = storedNamespace('opened', { 'countersign.dev/break-glass': 'true' })

  test.each<[string, object | string, object[], object[], (string | number)[]]>([
    [
      'passes a signed tag in a Job, whatever an exception says of other namespaces',
      signedPolicy,
      [elsewhere],
      idle('good'),
      [0],
    ],
    [
      'passes it in the next ReplicaSet of a running Deployment',
      signedPolicy,
      [elsewhere],
      rollout('good', goodPod(of('ReplicaSet', 'web-1'))),
      [0],
    ],
    [
      'finds an unsigned tag in a Job whose Pods alone are exempt',
      signedPolicy,
      [ofJobs],
      idle('bad'),
      ['nightly skip', 'nightly fail new', 1],
    ],
    [
      'finds the Job between an exempt CronJob and its exempt Pods',
      requireTeam('team', ['pods']),
      [waive('ValidatingPolicy', 'team', "object.kind != 'Job'")],
      idle('bad'),
      ['nightly skip', 'nightly fail new', 1],
    ],
    [
      "finds that an exception for a Pod's name does not cover its replacement",
      team(),
      [waive('ValidatingPolicy', 'team', "object.metadata.name == 'running'")],
      rollout('bad', withoutTeam),
      ['web skip', 'web cannot-restart new', 1],
    ],
    [
      'finds that a new Pod has no node',
      team(),
      [waive('ValidatingPolicy', 'team', 'has(object.spec.nodeName)')],
      rollout('bad', scheduled),
      ['web skip', 'web cannot-restart new', 1],
    ],
    [
      'cannot tell the priority of a class',
      team({ expression: 'object.spec.priority < 1000' }),
      [],
      [
        { ...goodPod(), spec: { ...(goodPod().spec as object), priority: 0 } },
        workload('Job', 'once', 'good', { spec: ranked }),
      ],
      ['once unknown new', 2],
    ],
    [
      'judges a namespace under break-glass',
      signedPolicy,
      [],
      [opened, runningPod('web', [runs(unsigned)], { namespace: 'opened' })],
      ['web fail new', 'web not-covered', 1],
    ],
    [
      'does not count a Pending Pod whose tag passes',
      signedPolicy,
      [],
      [runningPod('web', [[signed.tagged, '']])],
      ['web unknown', 0],
    ],
    [
      'counts a Pending Pod whose tag fails',
      signedPolicy,
      [],
      [runningPod('web', [[unsigned.tagged, '']])],
      ['web unknown new', 2],
    ],
    [
      'leaves out a finished Job under autogen',
      requireTeam('team', ['pods']),
      [],
      [
        goodPod(),
        workload('Job', 'done', 'bad', {
          status: { conditions: [{ type: 'Complete', status: 'True' }] },
        }),
      ],
      [0],
    ],
  ])('%s', async (_, policy, exceptions, objects, expected) => {
    const acting = (action: string) => [withAction(policy, action), ...exceptions]
    const { found } = await audit(objects, { policies: acting('Audit'), proposed: acting('Deny') })
    expect(found).toEqual(expected)
  })

  test.each([
    ['enforces', {}, 0],
    ['is in audit mode', { mode: 'audit' }, 2],
  ])(
    'with an unchanged Deny policy that it leaves out, a cluster that %s',
    async (_, cluster, code) => {
      const updates = requireTeam('updates', ['pods'], { operations: ['UPDATE'] })
      const policies = [signedPolicy, withAction(updates, 'Deny')]
      expect((await audit([goodPod()], { policies, proposed: policies, cluster })).found).toEqual([
        code,
      ])
    },
  )
})

describe('under --policies', () => {
  const acting = (action: string) => [
    policyText(world.keys, { spec: `  validationActions: [${action}]` }),
  ]
  const proposed = acting('Deny')

  test.each<[string, Setup, (string | number)[]]>([
    [
      'is new if its policy only audits today',
      { policies: acting('Audit') },
      ['nightly fail new', 1],
    ],
    ['is new in a cluster in audit mode', { cluster: { mode: 'audit' } }, ['nightly fail new', 1]],
    ['is not new if its policy denies today', {}, ['nightly fail', 0]],
  ])('the failure of an idle workload %s', async (_, setup, expected) => {
    expect((await audit(idle('bad'), { ...setup, proposed })).found).toEqual(expected)
  })

  test.each(['text', 'json', 'yaml', 'csv', 'html', 'openreports'])(
    '-o %s has the idle workload, what is not foreseen and what the dump lacks',
    async (format) => {
      const { out, err } = await run(
        idle('bad'),
        { policies: acting('Audit'), proposed },
        '-o',
        format,
      )
      expect(out).toContain('a new Pod would fail')
      const said = ['csv', 'openreports'].includes(format) ? err : out
      for (const text of ['injected sidecars', 'statefulsets.apps']) expect(said).toContain(text)
      expect(said).not.toContain('cronjobs.batch')
    },
  )
})

test.each([
  ['Audit the clusters', 'audit.md', 'bad', false],
  ['Check that nothing is left', 'deny.md', 'good', true],
] as const)('the guide shows the real output under "%s"', async (heading, page, is, isWhatIf) => {
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'legacy-builds', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'signed', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'legacy', expression: "request.name == 'legacy'" }],
      expiresAt: '2099-01-01T00:00:00Z',
    },
  }
  const acting = (action: string) => [
    policyText(world.keys, { spec: `  validationActions: [${action}]` }),
    exception,
  ]
  const objects = [
    goodPod(),
    runningPod('legacy', [runs(unsigned)]),
    workload('CronJob', 'invoices', is),
  ]
  const { out } = await run(objects, {
    policies: acting('Audit'),
    ...(isWhatIf && { proposed: acting('Deny') }),
    cluster: { name: 'prod-eu' },
  })
  // The guide audits a cluster and not a dump.
  const shown = out.replaceAll(world.registry.host, 'ghcr.io').replace(/^.*[Tt]he dump .*\n/gm, '')
  const { output = /no output/ } = blockUnder(readPage(`docs/guides/${page}`), heading)
  expect(shown).toMatch(output)
})

describe('the what-if before a trial ends', () => {
  const config = { trialUntilDeny: true }
  const tried = policyText(world.keys, { spec: '  validationActions: [Audit]' })

  test('follows the tag of a template, although its Pod is pinned to a signed image', async () => {
    const image = signed.pinned
    const pod = runningPod('web-0', [[image, image]], of('StatefulSet', 'web'))
    const setup = { policies: [tried], proposed: [policyText(world.keys)], config }
    const { found } = await audit([pod, workload('StatefulSet', 'web', 'bad')], setup)
    expect(found).toEqual(['web cannot-restart new', 1])
  })

  test.each([
    ['loses', config, ['a fail new', 1]],
    ['keeps, without the key,', {}, [0]],
  ])(
    'says that a denying policy %s the evidence of one that audits',
    async (_, config, expected) => {
      const relying = policyText(world.keys, {
        name: 'relies',
        validations: '    - expression: "true"',
      })
      const setup = { policies: [tried], proposed: [tried, relying], config }
      expect((await audit([runningPod('a', [runs(signed)])], setup)).found).toEqual(expected)
    },
  )
})

describe("a CronJob's finished Pod", () => {
  const own = [signed.tagged]
  const [cronJob = {}, job = {}, pod = {}] = storedRun('a', own, [...own, unsigned.tagged])
  const at = (time: string, object = {}) => withMetadata(object, { creationTimestamp: time })
  const [, laterJob = {}, laterPod = {}] = storedRun('b', own, own)
  const later = [
    withMetadata(laterJob, storedMetadata('b-1', of('CronJob', 'a'))),
    at('2026-01-02T00:00:00Z', laterPod),
  ]

  test.each<Row>([
    ['shows an injected image that fails', [cronJob, job, pod], ['a fail', 1]],
    [
      'shows it after a release too',
      [storedWorkload('CronJob', 'a', [signed.pinned]), job, pod],
      ['a fail', 1],
    ],
    [
      'shows nothing once a later run has had no such image',
      [cronJob, ...later, job, at('2026-01-01T00:00:00Z', pod)],
      [0],
    ],
    [
      'shows nothing once the labels have changed',
      [storedWorkload('CronJob', 'a', own, { labels: { inject: 'no' } }), job, pod],
      [0],
    ],
    [
      'does not show a container that the template has lost as injected',
      [cronJob, ...storedRun('a', [...own, unsigned.tagged], [...own, unsigned.tagged]).slice(1)],
      [0],
    ],
    ['shows nothing for a Job that nobody runs again', [job, pod], [0]],
  ])('%s', async (_, objects, expected) => {
    expect((await audit(objects)).found).toEqual(expected)
  })

  test('is named, and an image that admission has pinned in it is judged by its tag', async () => {
    const agent = await world.push('agent', ['release'])
    await pushImage(agent.target, { text: 'unsigned', tag: '1.0' })
    const objects = storedRun('a', own, [...own, agent.pinned])
    expect((await audit(objects)).found).toEqual([0])
    const pinned = objects.map((each) =>
      withMetadata(each, { annotations: { [OUTCOMES_ANNOTATION]: '{}' } }),
    )
    expect((await audit(pinned)).workloads[0]?.findings).toMatchObject([
      {
        type: 'fail',
        images: [{ image: agent.tagged }],
        message: expect.stringContaining('finished Pod a-1-x'),
      },
    ])
  })
})
