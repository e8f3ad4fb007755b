import { expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { imagesOf } from '../objects.ts'
import { stage } from '../suite.ts'
import { container, INJECT, owned } from './objects.ts'
import { DOWN, shop } from './shop.ts'
import { completeJob, create, letCronJobFallDue, pushed } from './workloads.ts'

const REFUSED = expect.stringMatching(/webhook "\S*countersign\.dev"/)

/** Takes the Pods of all signed workloads away and asks for more. Expects ten new ones, without a call of the functions. */
async function expectTenToComeBack(): Promise<void> {
  const { ns } = shop
  const before = (await ns.list('Pod')).map(({ metadata }) => metadata.uid)
  const calls = ns.calls().length
  await ns.kubectl('delete pods --wait=false -l app!=older')
  await ns.kubectl('scale deployment/web --replicas=5')
  await letCronJobFallDue()
  await create(owned(pushed.db.pinned, { name: 'db' }))
  const listNew = async () =>
    (await ns.list('Pod')).filter(({ metadata }) => !before.includes(metadata.uid))
  const { web, queue, agent, report, db } = pushed
  await expect
    .poll(async () => (await listNew()).flatMap(imagesOf).sort())
    .toEqual([agent, db, queue, queue, report, web, web, web, web, web].map((each) => each.pinned))
  await completeJob()
  await ns.kubectl('scale deployment/web --replicas=3')
  await expect.poll(listNew).toHaveLength(7)
  expect(ns.calls().slice(calls)).toEqual([])
}

/** What the cluster answers to Pods that were never verified, or no longer pass. */
async function tryUnverified(): Promise<Record<string, string>> {
  const { web, unsigned, older, revoked } = pushed
  const { annotations = {} } = (await shop.ns.get('Deployment')).metadata
  const [replica] = (await shop.ns.list('Pod')).filter(({ metadata }) =>
    metadata.name?.startsWith('web-'),
  )
  const { ownerReferences = [] } = replica!.metadata
  const extra = container('extra', unsigned.pinned)
  const pods = {
    'copied annotations and owner': owned(unsigned.pinned, { annotations, ownerReferences }),
    'a made-up owner': owned(unsigned.pinned),
    'an extra container': owned(
      web.pinned,
      {},
      { containers: [container('app', web.pinned), extra] },
    ),
    'an extra init container': owned(web.pinned, {}, { initContainers: [extra] }),
    'an older workload': owned(older.pinned),
    'a late injector': owned(web.pinned, { annotations: { [INJECT]: unsigned.pinned } }),
    'a deleted signature': owned(revoked.pinned),
  }
  const answers = Object.entries(pods).map(async ([name, pod]) => [name, await shop.tryPod(pod)])
  return Object.fromEntries(await Promise.all(answers))
}

async function expectNoUnverified(): Promise<void> {
  const answers = await tryUnverified()
  expect(answers).toEqual(Object.fromEntries(Object.keys(answers).map((name) => [name, REFUSED])))
}

/** The story of one cluster has the five outages. These tests add a revocation, the libraries and a restart of the API server. */
export function testOutages(): void {
  test('a deleted signature counts until the next refresh, which names its workload', async () => {
    const pod = owned(pushed.revoked.pinned)
    await shop.deleteSignature(pushed.revoked)
    await stage.project.deploy()
    expect(await shop.tryPod(pod)).toBe('admitted')
    expect(await shop.refresh()).toMatchObject({
      code: 0,
      removed: 1,
      revoked: [{ workloads: ['shop/CronJob/revoked'] }],
    })
    expect(await shop.tryPod(pod)).toContain('Policy signed-images failed')
  })

  test('the list outlasts a restart of the API server during an outage', FULL_ONLY, async () => {
    await stage.functions.while(DOWN, async () => {
      await stage.plane.restart()
      await expect.poll(() => shop.tryPod(owned(pushed.web.pinned))).toBe('admitted')
      await expectTenToComeBack()
      await expectNoUnverified()
    })
  })
}
