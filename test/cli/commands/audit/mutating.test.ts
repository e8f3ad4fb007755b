import { expect, test } from 'vitest'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { ownedPod, storedRun } from '#test/fakes/workloads.ts'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { runs, type Setup, startAudits } from './setup.ts'

const { world, signed, unsigned, audit } = await startAudits()

const job = ({ tagged: image }: PushedImage) => ({
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: storedMetadata('web', {}),
  spec: { template: { spec: { containers: [{ name: 'c0', image }] } } },
})
const cronJob = (image: PushedImage) => ({
  ...job(image),
  kind: 'CronJob',
  spec: { schedule: '@daily', jobTemplate: { spec: job(image).spec } },
})
const idle = (image: PushedImage) => [
  job(image),
  runningPod('other', [runs(signed)], { labels: { team: 'a' } }),
]
const running = (image: PushedImage, labels = {}) => [
  job(image),
  runningPod('web-1', [runs(image)], { owner: ['batch/v1', 'Job', 'web'], labels }),
]

const operated = (image: PushedImage, name = 'web-0', labels = {}) =>
  runningPod(name, [runs(image)], { owner: ['example.com/v1', 'Database', 'web'], labels })
const sidecar = await world.push('sidecar', ['release'])
const injected = [
  job(signed),
  runningPod('web-1', [runs(signed), runs(sidecar)], { owner: ['batch/v1', 'Job', 'web'] }),
]

const verify = policyText(world.keys)
const team = requireTeam('team', ['pods'], {
  spec: { autogen: { podControllers: { controllers: [] } } },
})
const JOBS = {
  resourceRules: [
    { apiGroups: ['batch'], apiVersions: ['v1'], operations: ['CREATE'], resources: ['jobs'] },
  ],
}
const teamOfJobs = requireTeam('team', ['jobs'], { spec: { matchConstraints: JOBS } })
const fix = rewriting(unsigned.tagged, signed.tagged)
const spoil = rewriting(signed.tagged, unsigned.tagged)
const spoilSidecar = rewriting(sidecar.tagged, unsigned.tagged)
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
const verifyOnly = policyText(world.keys, {
  spec: `  matchImageReferences: [{glob: '${signed.reference}*'}]`,
})
const moveOut = rewriting(signed.reference, 'cache.example.com/app')
const addTeam = labelling('shop/add', 'team', "'a'")
const broken = (spec = {}) =>
  labelling('broken', 'a', "object.metadata.labels.absent.matches('a+')", spec)
const onServices = applying('services', 'Object{}', {}, { resources: ['services'] })

test.each<[string, object[], Setup, (string | number)[]]>([
  ['the next Pod is verified under its new name', idle(unsigned), { policies: [verify, fix] }, [0]],
  [
    'a running Pod is judged as it runs',
    running(unsigned),
    { policies: [verify, fix] },
    ['web fail', 1],
  ],
  [
    'a proposed rewrite to an unsigned image is new',
    running(signed),
    { proposed: [verify, spoil] },
    ['web cannot-restart new', 1],
  ],
  [
    'a proposed rewrite to a name that is not verified is denied',
    running(signed),
    { policies: [verifyOnly], proposed: [verifyOnly, moveOut] },
    ['web cannot-restart new', 1],
  ],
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
  [
    'an error counts, also without other policies',
    running(signed),
    { policies: [broken()] },
    ['web cannot-restart', 1],
  ],
  ['a proposed error is new', idle(signed), { proposed: [verify, broken()] }, ['web fail new', 1]],
  [
    'an error under Ignore denies nothing',
    idle(signed),
    { policies: [broken({ failurePolicy: 'Ignore' })] },
    [0],
  ],
  [
    'a lookup that fails is unknown',
    idle(signed),
    { policies: [labelling('a', 'a', `image.GetMetadata('${signed.reference}:gone').digest`)] },
    ['web unknown', 2],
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
    'an injected sidecar is verified under its new name',
    injected,
    { proposed: [verify, spoilSidecar] },
    ['web cannot-restart new', 1],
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
