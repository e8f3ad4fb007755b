import { expect, test } from 'vitest'
import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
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
    'such a rewrite is new even if it is in force, since older functions admit it',
    running(signed),
    { policies: [verifyOnly, moveOut], proposed: [verifyOnly, moveOut] },
    ['web cannot-restart new', 1],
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
])('%s', async (_, objects, setup, expected) => {
  expect((await audit(objects, setup)).found).toEqual(expected)
})
