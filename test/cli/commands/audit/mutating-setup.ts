import { applying, labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { runs, startAudits } from './setup.ts'

/** Starts the audits, with the objects and policies that the rows combine. */
export async function startMutatedAudits() {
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

  return {
    signed,
    unsigned,
    audit,
    cronJob,
    idle,
    running,
    operated,
    sidecar,
    injected,
    verify,
    team,
    JOBS,
    teamOfJobs,
    fix,
    spoil,
    spoilSidecar,
    spoilReplicas,
    addSidecar,
    verifyOnly,
    moveOut,
    addTeam,
    broken,
    onServices,
  }
}
