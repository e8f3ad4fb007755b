import { describe, expect, test } from 'vitest'
import { blockUnder, readPage } from '#test/docs/pages.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { policyText } from '#test/fakes/world.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { runs, type Setup } from '../setup.ts'
import { of, startTemplates, team } from './setup.ts'

const { world, signed, unsigned, run, audit, workload, goodPod, child, idle } =
  await startTemplates()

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

  testVariants<[string, object | string, object[], object[], (string | number)[]]>(
    [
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
    ],
    oneIn(3),
  )('%s', async (_, policy, exceptions, objects, expected) => {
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
        '--verbose',
      )
      expect(out).toContain('a new Pod would fail')
      const said = ['csv', 'openreports'].includes(format) ? err : out
      for (const text of ['injected sidecars', 'statefulsets.apps']) expect(said).toContain(text)
      expect(said).not.toContain('cronjobs.batch')
    },
  )

  test.each(['text', 'csv'])('without --verbose, -o %s says that in one line', async (format) => {
    const { out, err } = await run(idle('bad'), { proposed }, '-o', format)
    expect((out + err).match(/The (audit cannot|dump has).*/g)).toEqual([
      expect.stringMatching(
        /^The audit cannot foresee every new Pod, or the idle workloads of \d kinds that the dump lacks \(--verbose explains\)$/,
      ),
    ])
  })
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
  const shown = out
    .replaceAll(world.registry.host, 'ghcr.io')
    .replace(/, or the idle workloads .* the dump lacks/, '')
    .replace(/^.*[Tt]he dump .*\n/gm, '')
  const { output = /no output/ } = blockUnder(readPage(`docs/guides/${page}`), heading)
  expect(shown).toMatch(output)
})

describe('the what-if before a trial ends', () => {
  const tried = policyText(world.keys, { spec: '  validationActions: [Audit]' })

  test('follows the tag of a template, although its Pod is pinned to a signed image', async () => {
    const image = signed.pinned
    const pod = runningPod('web-0', [[image, image]], of('StatefulSet', 'web'))
    const setup = { policies: [tried], proposed: [policyText(world.keys)] }
    const { found } = await audit([pod, workload('StatefulSet', 'web', 'bad')], setup)
    expect(found).toEqual(['web cannot-restart new', 1])
  })

  test('says that a denying policy loses the evidence of one that audits', async () => {
    const relying = policyText(world.keys, {
      name: 'relies',
      // Without a call that verifies, this would be a default-deny policy, for which a trial never counts.
      validations:
        '    - expression: "true || verifyImageSignatures(images.containers[0], []) > 0"',
    })
    const setup = { policies: [tried], proposed: [tried, relying] }
    expect((await audit([runningPod('a', [runs(signed)])], setup)).found).toEqual(['a fail new', 1])
  })
})
