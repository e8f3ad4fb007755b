import { expect, test } from 'vitest'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { ownedPod, storedRun } from '#test/fakes/workloads.ts'
import type { PushedImage } from '#test/fakes/world.ts'
import { startMutatedAudits } from './mutating-setup.ts'
import { runs, type Setup } from './setup.ts'

const {
  signed,
  unsigned,
  audit,
  cronJob,
  idle,
  running,
  sidecar,
  injected,
  verify,
  fix,
  spoil,
  spoilSidecar,
  verifyOnly,
  moveOut,
  broken,
} = await startMutatedAudits()

const operated = (image: PushedImage, name = 'web-0', labels = {}) =>
  runningPod(name, [runs(image)], { owner: ['example.com/v1', 'Database', 'web'], labels })
const team = requireTeam('team', ['pods'], {
  spec: { autogen: { podControllers: { controllers: [] } } },
})
const JOBS = {
  resourceRules: [
    { apiGroups: ['batch'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['jobs'] },
  ],
}
const teamOfJobs = requireTeam('team', ['jobs'], { spec: { matchConstraints: JOBS } })
const spoilReplicas = {
  ...spoil,
  spec: {
    ...spoil.spec,
    matchConditions: [{ name: 'role', expression: 'has(object.metadata.labels.replica)' }],
  },
}
const addSidecar = ({ tagged }: PushedImage) =>
  applying(
    'add',
    `Object{spec: Object.spec{containers: [Object.spec.containers{name: 'c1', image: '${tagged}'}]}}`,
  )
const addTeam = labelling('shop/add', 'team', "'a'")
const onServices = applying('services', 'Object{}', {}, { resources: ['services'] })

test.each<[string, object[], Setup, (string | number)[]]>([
  ['the next Pod is verified under its new name', idle(unsigned), { policies: [verify, fix] }, [0]],
  [
    'such a rewrite is not new if it is in force',
    running(signed),
    { policies: [verifyOnly, moveOut], proposed: [verifyOnly, moveOut] },
    ['web cannot-restart', 0],
  ],
  [
    'the Job of a CronJob is mutated before it is validated',
    [cronJob(signed), ...idle(signed).slice(1)],
    { policies: [teamOfJobs, labelling('add', 'team', "'a'", { matchConstraints: JOBS }), verify] },
    [0],
  ],
  [
    'a CronJob does not hide that the mutation of its Job is removed',
    [cronJob(signed), ...idle(signed).slice(1)],
    {
      policies: [teamOfJobs, labelling('add', 'team', "'a'", { matchConstraints: JOBS }), verify],
      proposed: [teamOfJobs, verify],
    },
    ['web fail new', 1],
  ],
  [
    'the same rewrite in force is not new',
    running(signed),
    { policies: [verify, spoil], proposed: [verify, spoil] },
    ['web cannot-restart', 0],
  ],
  [
    'the next Pod is validated with its new label',
    idle(signed),
    { policies: [team, addTeam] },
    [0],
  ],
  [
    'a running Pod does not hide that its mutation is removed',
    running(signed, { team: 'a' }),
    { policies: [team, addTeam], proposed: [team] },
    ['web cannot-restart new', 1],
  ],
  ['a proposed error is new', idle(signed), { proposed: [verify, broken()] }, ['web fail new', 1]],
  [
    'an error under Ignore denies nothing',
    idle(signed),
    { policies: [broken({ failurePolicy: 'Ignore' })] },
    [0],
  ],
  [
    'the effect of a proposed policy on other kinds is unknown',
    idle(signed),
    { proposed: [verify, onServices] },
    [2],
  ],
  [
    "an operator's next Pod is verified under its new name",
    [operated(signed)],
    { policies: [verify, spoil] },
    ['web cannot-restart', 1],
  ],
  [
    "a proposed rewrite of an operator's Pod is new",
    [operated(signed)],
    { proposed: [verify, spoil] },
    ['web cannot-restart new', 1],
  ],
  [
    "an operator's Pod passes if its new name does",
    [operated(sidecar)],
    { proposed: [verify, rewriting(sidecar.tagged, signed.tagged)] },
    [0],
  ],
  [
    "an operator's Pod must not be rewritten out of its policy",
    [operated(signed)],
    { policies: [verifyOnly, moveOut] },
    ['web cannot-restart', 1],
  ],
  [
    'one Pod of an operator does not hide the rewrite of another',
    [operated(signed, 'web-0', { primary: 'yes' }), operated(signed, 'web-1', { replica: 'yes' })],
    { policies: [verify, spoilReplicas] },
    ['web cannot-restart', 1],
  ],
  [
    "an error counts for an operator's Pod",
    [operated(signed)],
    { proposed: [verify, broken()] },
    ['web cannot-restart new', 1],
  ],
  [
    "an operator's next Pod is validated with its new label",
    [operated(signed, 'web-0', { team: 'a' })],
    {
      policies: [
        requireTeam('team', ['pods'], {
          validation: { expression: "object.metadata.labels.team == 'a'" },
        }),
        labelling('move', 'team', "'b'"),
      ],
    },
    ['web cannot-restart', 1],
  ],
  [
    "an operator's image is unknown once its rewrite is removed",
    [operated(signed)],
    { policies: [verify, fix], proposed: [verify] },
    ['web unknown new', 2],
  ],
  [
    "an operator's image is known while its rewrite stays",
    [operated(signed)],
    { policies: [verify, fix, addTeam], proposed: [verify, fix] },
    [0],
  ],
  [
    'so is the sidecar of a finished Pod',
    storedRun('web', [signed.tagged], [signed.tagged, sidecar.tagged]),
    { proposed: [verify, spoilSidecar] },
    ['web fail new', 1],
  ],
  [
    'a sidecar that a MutatingPolicy adds is known after an edit',
    injected,
    { policies: [verify, addSidecar(sidecar)], proposed: [verify, addSidecar(signed)] },
    [0],
  ],
  [
    'the manifest of a Pod is verified under its new name',
    [{ ...ownedPod('web', [signed.tagged]), metadata: { name: 'web', namespace: 'shop' } }],
    { policies: [verify, spoil] },
    ['web cannot-restart', 1],
  ],
  [
    'a bare Pod has no next Pod',
    [runningPod('web', [runs(signed)])],
    { policies: [verify, spoil] },
    [0],
  ],
])('%s', async (_, objects, setup, expected) => {
  expect((await audit(objects, setup)).found).toEqual(expected)
})
