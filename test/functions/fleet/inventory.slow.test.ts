import { expect, test } from 'vitest'
import { createInventory, OF_FINISHED, type Setup } from './inventory-setup.ts'

const { world, signed, job, ended, run, failing, last } = await createInventory()
const failed = { event: 'controller', level: 'error' }

const passed = { errors: [], warnings: [], audit: { pods: 3, findings: 1, unknown: 0 } }
const running = [passed, failing, { line: 2 }]
const ofJob = { event: 'inventory-finished', line: 3, digest: job.digest }
const lacking = (why: RegExp) => ({ ...last, finishedError: expect.stringMatching(why) })

test.each<[string, Setup, object[]]>([
  ['logs no inventory unless the config asks', { tasks: { inventory: false } }, [{ errors: [] }]],
  [
    'that is cut short still logs what runs',
    { endsAt: world.registry.url },
    [failed, { digest: signed.digest, state: 'unknown' }, { state: 'unknown' }, last],
  ],
  [
    'that cannot list does not log an empty cluster',
    { forbidden: '/' },
    [failed, { lines: 0, error: expect.stringMatching(/^audit: /) }],
  ],
  [
    'keeps the worst lines and its own if the log is too small',
    { platform: { maxRunLogBytes: 900 } },
    [failed, failing, { ...last, omitted: 1 }],
  ],
  [
    'logs a Pod that has finished within one and a half intervals, and does not count it',
    { finished: [ended(22)] },
    [...running, { ...ofJob, state: 'failing' }, { ...last, finishedLines: 1 }],
  ],
  ['logs no earlier Pod', { finished: [ended(23)] }, [...running, { ...last, finishedLines: 0 }]],
  [
    'leaves finished Pods out of a log that is too small, and does not fail',
    { finished: [ended(1)], platform: { maxRunLogBytes: 1400 } },
    [...running, { ...lacking(/no room/), finishedLines: 0 }],
  ],
  [
    'that may not list finished Pods says so, and does not fail',
    { forbidden: OF_FINISHED },
    [...running, lacking(/^listing finished Pods: .*403/)],
  ],
  [
    'that may not list CronJobs says so, and still logs finished Pods',
    { finished: [ended(1)], forbidden: 'cronjobs' },
    [{ errors: [] }, failing, { line: 2 }, ofJob, lacking(/^listing CronJobs: .*403/)],
  ],
  [
    'whose time ends while it lists finished Pods does not fail',
    { finished: [ended(1)], endsAt: OF_FINISHED },
    [...running, lacking(/the run ended/)],
  ],
  [
    'whose time ends while it evaluates finished Pods still logs them, and does not fail',
    { finished: [ended(1)], endsAt: job.digest },
    [...running, { ...ofJob, state: 'unknown' }, lacking(/the run ended/)],
  ],
])('a run %s', async (_, setup, logged) => {
  expect(await run(setup)).toMatchObject(logged)
})
