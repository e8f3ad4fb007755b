import { describe, expect, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { withMetadata } from '#shared/json/fields.ts'
import { OUTCOMES_ANNOTATION } from '#shared/seal/annotation.ts'
import { storedMetadata } from '#test/fakes/running.ts'
import { storedRun, storedWorkload } from '#test/fakes/workloads.ts'
import { of, type Row, startTemplates } from './setup.ts'

const { world, signed, unsigned, audit } = await startTemplates()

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
