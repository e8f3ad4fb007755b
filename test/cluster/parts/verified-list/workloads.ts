import { expect, vi } from 'vitest'
import type { KubeObject } from '../objects.ts'
import type { Image } from '../registry.ts'
import { stage } from '../suite.ts'
import { hardened, owned } from './objects.ts'
import { shop, WAIT } from './shop.ts'

const SIGNED = ['web', 'queue', 'agent', 'report', 'db', 'sidecar', 'revoked'] as const

/** The images of the shop. `older` is unsigned, and runs since before the webhooks. */
export const pushed = {} as Record<(typeof SIGNED)[number] | 'older' | 'unsigned', Image>

/** Deploys the shop's workloads into a cluster that is protected as before `replacements`. */
export async function deployWorkloads(): Promise<void> {
  const { ns } = shop
  const awaitPods = (count: number) =>
    vi.waitFor(
      async () => expect(await ns.list('Pod'), await ns.events()).toHaveLength(count),
      WAIT,
    )
  for (const name of SIGNED) pushed[name] = await shop.push(name)
  for (const name of ['older', 'unsigned'] as const)
    pushed[name] = await shop.push(name, { isSigned: false })
  await create(hardened('ReplicaSet', pushed.older.pinned, { name: 'older' }))
  await awaitPods(1)
  await shop.release({})
  const parallel = { replicas: 2, podManagementPolicy: 'Parallel' }
  await create(hardened('Deployment', pushed.web.tag, { name: 'web' }, { replicas: 3 }))
  await create(hardened('StatefulSet', pushed.queue.tag, { name: 'queue' }, parallel))
  await create(hardened('DaemonSet', pushed.agent.tag, { name: 'agent' }))
  await create(hardened('CronJob', pushed.report.tag, { name: 'report' }))
  await create(hardened('CronJob', pushed.revoked.tag, { name: 'revoked' }))
  await create(owned(pushed.db.tag, { name: 'db' }))
  await awaitPods(8)
  await ns.atRest()
}

export function create(object: KubeObject, ns = shop.ns): Promise<string> {
  return stage.plane.api('POST', ns.pathOf(object.kind as 'Pod'), object)
}

/** Lets the CronJob `report` miss its last run, which it then makes up for. */
export async function letCronJobFallDue(): Promise<void> {
  const status = { lastScheduleTime: '2020-06-01T00:00:00Z', active: null }
  await stage.plane.api('PATCH', `${shop.ns.pathOf('CronJob')}/report/status`, { status })
}

/** Has the Job's Pod succeed, and expects the Job to complete, for which its controller has to remove a finalizer. */
export async function completeJob(): Promise<void> {
  const { ns } = shop
  const pods = await ns.list('Pod')
  const { metadata } = pods.find((pod) => pod.metadata.finalizers !== undefined)!
  const status = { phase: 'Succeeded' }
  await stage.plane.api('PATCH', `${ns.pathOf('Pod')}/${metadata.name}/status`, { status })
  await expect.poll(async () => (await ns.list('Job'))[0]?.status).toHaveProperty('completionTime')
  await ns.kubectl('delete jobs --all --cascade=foreground')
}
