import { expect, test } from 'vitest'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { imagesOf } from '../objects.ts'
import { stage } from '../suite.ts'
import { bare, container, INJECT, owned } from './objects.ts'
import { DOWN, type Rule, shop } from './shop.ts'
import { completeJob, create, letCronJobFallDue, pushed } from './workloads.ts'

type During = (work: () => Promise<void>) => Promise<void>

const SLOW = { mutate: 'slow', validate: 'slow' } as const

const OUTAGES: readonly (readonly [string, During])[] = [
  ['the functions are down', (work) => stage.functions.while(DOWN, work)],
  ['the registry answers 503', (work) => stage.registry.while(503, work)],
  [
    'KMS is down',
    (work) => {
      stage.kms.fail({ kind: 'down' })
      return work().finally(() => stage.kms.fail(undefined))
    },
  ],
  ['the registry answers 429', (work) => stage.registry.while(429, work)],
  [
    'the network is silent',
    (work) => stage.functions.while(SLOW, () => stage.registry.while('silent', work)),
  ],
]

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

  test(
    'while nothing is down, listed Pods cause no call, and no other gets in',
    FULL_ONLY,
    async () => {
      await expectTenToComeBack()
      await expectNoUnverified()
    },
  )

  testVariants(OUTAGES, (_, at) => at < 3)(
    'while %s, a refresh keeps the list, ten Pods come back, and nothing unverified gets in',
    async (_, during) => {
      // New instances have nothing in their caches.
      await stage.project.deploy()
      // The entries are as if they were written earlier, so that a renewal would show.
      const shorten = (rules: Rule[]) =>
        rules.map((rule) => ({ ...rule, verbs: rule.verbs.slice(0, -3) }))
      await shop.withRules(shorten, () =>
        during(async () => {
          const before = await shop.readRules()
          const [refreshed, unowned] = await Promise.all([
            shop.refresh(),
            shop.tryPod(bare(pushed.web.pinned)),
          ])
          expect(refreshed).toMatchObject({ code: 2, status: 'failed', written: false })
          expect(await shop.readRules()).toEqual(before)
          expect(unowned).toEqual(REFUSED)
          await expectTenToComeBack()
          await expectNoUnverified()
        }),
      )
    },
  )

  test('the list outlasts a restart of the API server during an outage', FULL_ONLY, async () => {
    await stage.functions.while(DOWN, async () => {
      await stage.plane.restart()
      await expect.poll(() => shop.tryPod(owned(pushed.web.pinned))).toBe('admitted')
      await expectTenToComeBack()
      await expectNoUnverified()
    })
  })
}
