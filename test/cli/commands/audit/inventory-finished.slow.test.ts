import { expect, test } from 'vitest'
import { renderDefaultDeny } from '#cli/common/sample-policies/default-deny.ts'
import { pushImage } from '#cli/emulators/publish/image.ts'
import type { JsonObject } from '#shared/json.ts'
import { printedBlock } from '#test/fakes/block.ts'
import { finishedPod, minutesAgo, runningPod, storedMetadata } from '#test/fakes/running.ts'
import { recordsOf } from '#test/fakes/served.ts'
import { storedWorkload } from '#test/fakes/workloads.ts'
import { type PushedImage, policyText } from '#test/fakes/world.ts'
import { exception } from '#test/functions/default-deny/setup.ts'
import { runs, type Setup, startAudits, WIDE_EXCEPTIONS } from './setup.ts'

const { world, run, signed, unsigned } = await startAudits(WIDE_EXCEPTIONS)
const rebuilt = await world.push('rebuilt', [])
await pushImage(rebuilt.target, { text: 'a newer build', tag: '1.0' })

const [FIRST, START, END] = [minutesAgo(60), minutesAgo(10), minutesAgo(9)]
const [DAYS_AGO, LONG_AGO] = [minutesAgo(35 * 60), minutesAgo(37 * 60)]
const TIMES = { startedAt: START, finishedAt: END }
const OF_JOB = { owner: ['batch/v1', 'Job', 'backup-1'] } as const
const JOB = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: storedMetadata('backup-1', { owner: ['batch/v1', 'CronJob', 'backup'] }),
}

const ended = (image: PushedImage, start = START, end = END, name = 'once') =>
  finishedPod(runningPod(name, [runs(image)], OF_JOB), start, end)
const withStatus = (pod: JsonObject, status: object) => ({
  ...pod,
  status: { phase: 'Failed', startTime: START, ...status },
})
const cronJob = (image: string, status: object, namespace = 'shop') => ({
  ...storedWorkload('CronJob', 'backup', [image], { namespace }),
  status,
})
const RAN = { lastScheduleTime: START, lastSuccessfulTime: END }
const EXEMPT: Setup = {
  policies: [
    policyText(world.keys),
    exception(['signed'], { images: [unsigned.tagged, rebuilt.tagged] }),
  ],
}
const BLOCKED: Setup = { policies: [printedBlock([signed.digest])] }
const WAITING = { name: 'c1', state: { waiting: {} } }
const FAILED = { name: 'c0', imageID: signed.pinned, state: { terminated: { finishedAt: END } } }
const TEMPLATE = { kind: 'CronJob', pods: 0, isFromTemplate: true }

// biome-ignore format: a table
test.each<[string, object[], Setup, object[]]>([
  ['a Pod with its times and its signer', [ended(signed)], {}, [{ digest: signed.digest, state: 'verified', policies: [{ signers: ['release'] }], ...TIMES }]],
  ['a Pod that fails', [ended(unsigned)], {}, [{ state: 'failing' }]],
  ['a blocked digest', [ended(signed)], BLOCKED, [{ state: 'failing', policies: [{ policy: 'block' }] }]],
  ['an earlier build of an exempt tag', [ended(rebuilt)], EXEMPT, [{ state: 'exempt', isTagMoved: true }]],
  ["a CronJob's Pods in one line", [cronJob(signed.tagged, RAN), JOB, ended(signed, FIRST, START, 'a'), ended(signed)], {}, [{ kind: 'CronJob', pods: 2, startedAt: FIRST, finishedAt: END }]],
  ['a Pod that started long before', [ended(signed, LONG_AGO, DAYS_AGO)], {}, [{ startedAt: LONG_AGO }]],
  ['no Pod from before one and a half days', [ended(signed, LONG_AGO, LONG_AGO)], {}, []],
  ['an evicted Pod, without its digest', [withStatus(ended(signed), { conditions: [{ lastTransitionTime: END }] })], {}, [{ state: 'unknown', ...TIMES }]],
  ['no container that never started', [withStatus(runningPod('a', [runs(signed), runs(unsigned)]), { containerStatuses: [FAILED, WAITING] })], {}, [{ digest: signed.digest, state: 'verified' }]],
  ['a CronJob without a Pod by its template', [cronJob(unsigned.tagged, RAN)], EXEMPT, [{ ...TEMPLATE, ...TIMES, image: unsigned.tagged, state: 'exempt' }]],
  ['the digest that a template names', [cronJob(signed.pinned, RAN)], {}, [{ ...TEMPLATE, digest: signed.digest, state: 'verified' }]],
  ['a CronJob whose run has failed', [cronJob(signed.tagged, { lastScheduleTime: START, lastSuccessfulTime: FIRST })], {}, [{ startedAt: START, finishedAt: START }]],
  ['a CronJob that the webhooks leave out', [cronJob(unsigned.tagged, RAN, 'kube-system')], {}, [{ ...TEMPLATE, state: 'excluded', exclusion: 'namespace' }]],
  ['no CronJob that has never run', [cronJob(signed.tagged, {})], {}, []],
  ['no CronJob that last ran long ago', [cronJob(signed.tagged, { lastScheduleTime: LONG_AGO })], {}, []],
  ['no CronJob whose Job still waits for a Pod', [cronJob(signed.tagged, { lastScheduleTime: START, active: [{}] }), runningPod('web', [runs(signed)])], {}, []],
  ['no CronJob whose Pod runs', [cronJob(signed.tagged, RAN), JOB, runningPod('a', [runs(signed)], OF_JOB)], {}, []],
])('an inventory records as finished %s', async (_, objects, setup, expected) => {
  const { code, out, err } = await run(objects, setup, '-o', 'inventory')
  expect(out, err).not.toBe('')
  const records = recordsOf(out)
  expect(records.filter(({ event }) => event === 'inventory-finished')).toMatchObject(expected)
  expect(records.at(-1)).toMatchObject({ finishedLines: expected.length })
  expect([code, records.at(-1)?.finishedError]).toEqual([0, undefined])
})

test.each([
  ['verified', 'what it points to', signed, {}],
  ['failing', 'what it points to', unsigned, {}],
  ['failing', 'its name alone', unsigned, { policies: [renderDefaultDeny()] }],
])("a template's tag is %s by %s, and gets no digest", async (state, _, image, setup) => {
  const [line] = recordsOf((await run([cronJob(image.tagged, RAN)], setup, '-o', 'inventory')).out)
  expect(line).toMatchObject({ ...TEMPLATE, image: image.tagged, state })
  expect(line).not.toHaveProperty('digest')
})

test('a blocked build is not marked as an earlier one of its exempt tag', async () => {
  const setup = { policies: [...EXEMPT.policies!, printedBlock([rebuilt.digest])] }
  const { out } = await run([runningPod('web', [runs(rebuilt)])], setup, '-o', 'inventory')
  const [{ state, isTagMoved } = {}] = recordsOf(out)
  expect([state, isTagMoved]).toEqual(['failing', undefined])
})

test('finished Pods are numbered after the running ones, and counted apart', async () => {
  const objects = [runningPod('web', [runs(signed)]), ended(unsigned)]
  expect(recordsOf((await run(objects, {}, '-o', 'inventory')).out)).toMatchObject([
    { event: 'inventory', line: 1 },
    { event: 'inventory-finished', line: 2 },
    { event: 'inventory-end', lines: 1, pods: 1, finishedLines: 1 },
  ])
})
