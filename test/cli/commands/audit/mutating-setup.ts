import { labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { runningPod, storedMetadata } from '#test/fakes/running.ts'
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

  const sidecar = await world.push('sidecar', ['release'])
  const injected = [
    job(signed),
    runningPod('web-1', [runs(signed), runs(sidecar)], { owner: ['batch/v1', 'Job', 'web'] }),
  ]

  const verify = policyText(world.keys)
  const fix = rewriting(unsigned.tagged, signed.tagged)
  const spoil = rewriting(signed.tagged, unsigned.tagged)
  const spoilSidecar = rewriting(sidecar.tagged, unsigned.tagged)
  const verifyOnly = policyText(world.keys, {
    spec: `  matchImageReferences: [{glob: '${signed.reference}*'}]`,
  })
  const moveOut = rewriting(signed.reference, 'cache.example.com/app')
  const broken = (spec = {}) =>
    labelling('broken', 'a', "object.metadata.labels.absent.matches('a+')", spec)

  return {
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
  }
}
