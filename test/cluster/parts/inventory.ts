import { expect, onTestFinished, test, vi } from 'vitest'
import type { History } from '#cli/commands/report/inventory/types.ts'
import { idOf } from './audit/setup.ts'
import { pod, workload } from './objects.ts'
import { DEFAULT_DENY, exception } from './policies.ts'
import type { Setup } from './project.ts'
import type { Image } from './registry.ts'
import { images, ns, stage } from './suite.ts'

interface Controller {
  configure(tasks: object, cluster: object, setup: Partial<Setup>): Promise<void>
  runOnce(options: { hasNotes: boolean }): Promise<{ stdout: string }>
}

const END = '2099-01-01T00:00:00.000Z'

/** Reports the pending Pod as running or finished, as a kubelet would. */
async function startPod(image: Image, phase: 'Running' | 'Succeeded'): Promise<void> {
  await vi.waitFor(async () => {
    expect((await ns.list('Pod')).map(({ status }) => status?.phase)).toContain('Pending')
  }, 30_000)
  const now = new Date().toISOString().replace(/\.\d+/, '')
  const state =
    phase === 'Running' ? { running: {} } : { terminated: { exitCode: 0, finishedAt: now } }
  const own = { name: 'app', image: image.tag, imageID: idOf(image), ready: false, restartCount: 0 }
  await ns.runPods({ phase, startTime: now, containerStatuses: [{ ...own, state }] })
}

async function runCronJob(name: string, image: Image, spec = {}): Promise<void> {
  await ns.create(workload('CronJob', image.tag, { name }, spec))
  await ns.kubectl(`create job ${name}-1 --from=cronjob/${name}`)
  await startPod(image, 'Succeeded')
  await vi.waitFor(async () => {
    expect((await ns.get('CronJob', name)).status).toHaveProperty('lastSuccessfulTime')
  }, 30_000)
}

export function testInventory({ configure, runOnce }: Controller): void {
  test('records finished Jobs, an earlier build of an exempt tag, and break-glass', async () => {
    onTestFinished(async () => void (await ns.kubectl('delete cronjobs,jobs,pods --all')))
    const cache = await stage.registry.push('cache')
    await ns.create(pod(cache.tag, { name: 'cache' }))
    await startPod(cache, 'Running')
    await stage.registry.push('cache')
    await runCronJob('kept', images.unsigned)
    await runCronJob('cleaned', images.signed, { successfulJobsHistoryLimit: 0 })
    await vi.waitFor(async () => expect(await ns.list('Pod')).toHaveLength(2), 30_000)

    const report = async (log: string): Promise<History> => {
      stage.workspace.write('inventory.log', log)
      const ran = await stage.project.shell('countersign report inventory.log --inventory -o json')
      return JSON.parse(ran.stdout)
    }
    for (const names of [['signed'], ['signed', 'default-deny']]) {
      const policyRefs = names.map((name) => ({ kind: 'ImageValidatingPolicy', name }))
      const policies = [
        ...names.map((name) => (name === 'signed' ? stage.policy(name) : DEFAULT_DENY)),
        exception('vendor', {
          policyRefs,
          images: [cache.tag, images.unsigned.tag],
          expiresAt: END,
        }),
      ]
      await configure({ audit: true, inventory: true }, {}, { policies })
      const run = await runOnce({ hasNotes: true })
      expect(run).toMatchObject({
        code: 0,
        audit: { pods: 1, findings: 0, unknown: 0 },
        errors: [],
      })
      const { gaps, images: seen } = await report(run.stdout)
      const exempt = {
        state: 'exempt',
        policies: names.map(() => ({ exceptionEnds: { 'default/vendor': END } })),
      }
      const identities = [expect.stringContaining('key sha256:')]
      expect([gaps, seen.flatMap(({ places }) => places)]).toMatchObject([
        [],
        [
          { source: 'inventory', name: 'cache', isTagMoved: true, ...exempt },
          { source: 'finished', kind: 'CronJob', name: 'kept', ...exempt },
          { source: 'template', name: 'cleaned', state: 'verified', policies: [{ identities }] },
        ],
      ])
    }

    const breakGlass = `label namespace ${ns.name} countersign.dev/break-glass`
    onTestFinished(async () => void (await ns.kubectl(`${breakGlass}-`)))
    await ns.kubectl(`${breakGlass}=true`)
    const { images: seen } = await report((await runOnce({ hasNotes: true })).stdout)
    expect(seen.map(({ places }) => places[0]?.exclusion)).toEqual(Array(3).fill('break-glass'))
  })
}
