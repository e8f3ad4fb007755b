import { beforeAll, expect, test, vi } from 'vitest'
import { MARK_ANNOTATION } from '#shared/admission/digest-mark.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { isFallback } from '#shared/tools/webhook/digest-map/format.ts'
import { type MappedShop, UNCOVERED } from './digest-map.ts'
import { imagesOf, type KubeObject, workload } from './objects.ts'
import type { Image } from './registry.ts'
import { images, stage } from './suite.ts'
import { INJECT } from './verified-list/objects.ts'

const DOWN = { mutate: 'down', validate: 'down' } as const
const WAIT = { timeout: 60_000, interval: 100 }

const ownedByOperator = (uid: string) => ({
  ownerReferences: [
    { apiVersion: 'example.com/v1', kind: 'Monitor', name: uid, uid, controller: true },
  ],
})

/** What the map's fallbacks do for owners that the last refresh has not seen, in this order. */
export function testFallbacks(getShop: () => MappedShop): void {
  let shop: MappedShop
  let built: Record<'metrics' | 'report' | 'split', Image>

  /** Waits for a Pod whose name starts like this, and which is none of `known`. */
  const findPod = (start: string, ...known: KubeObject[]) =>
    vi.waitFor(async () => {
      const found = (await shop.ns.list('Pod')).find(
        ({ metadata }) =>
          metadata.name?.startsWith(start) && known.every((it) => it.metadata.uid !== metadata.uid),
      )
      expect(found, `a Pod of ${start}`).toBeDefined()
      return found!
    }, WAIT)
  const describePod = (pod: KubeObject) => [
    imagesOf(pod),
    pod.metadata.annotations?.[MARK_ANNOTATION],
  ]
  const fromMap = ({ pinned, tag }: Image) => [[pinned], `used ${tag}`]
  const newPod = (image: string, more = {}) =>
    workload('Pod', image, { name: 'new', ...ownedByOperator('new'), ...more })
  const tryInOutage = (pod: KubeObject) => stage.functions.while(DOWN, () => shop.tryPod(pod))

  beforeAll(async () => {
    shop = getShop()
    const { ns } = shop
    const push = (name: string) => stage.registry.push(name, { key: 'team' })
    const [metrics, report, split] = await Promise.all([
      push('metrics'),
      push('report'),
      push('split'),
    ])
    built = { metrics, report, split }
    const meshed = workload('ReplicaSet', UNCOVERED, { name: 'meshed' })
    Object.assign(meshed.spec.template!.metadata!, {
      annotations: { [INJECT]: images.alsoSigned.tag },
    })
    await ns.create(meshed)
    await ns.create(
      workload('StatefulSet', metrics.tag, { name: 'metrics', ...ownedByOperator('metrics') }),
    )
    await ns.create(workload('CronJob', report.tag, { name: 'report' }))
    await ns.create(workload('ReplicaSet', split.tag, { name: 'split-old' }))
    for (const name of ['meshed', 'metrics', 'split-old']) await findPod(name)
    await push('split')
    await stage.project.deploy()
    await ns.create(workload('ReplicaSet', split.tag, { name: 'split-new' }))
    await findPod('split-new')
    await ns.runPods()
    await shop.refresh()
  })

  test("an operator's update keeps its Pod, and the audit says that it runs an older build", async () => {
    const old = await findPod('metrics')
    const newer = await stage.registry.push('metrics', { key: 'team' })
    const template = { metadata: { annotations: { 'example.com/certificate': '2' } } }
    const updated = await stage.functions.while(DOWN, async () => {
      await stage.plane.api('PATCH', `${shop.ns.pathOf('StatefulSet')}/metrics`, {
        spec: { template },
      })
      return findPod('metrics', old)
    })
    expect(describePod(updated)).toEqual(fromMap(built.metrics))

    const audit: AuditReport = JSON.parse((await stage.project.run('audit -o json')).stdout)
    expect(audit.clusters[0]?.workloads.flatMap(({ warnings = [] }) => warnings)).toContainEqual(
      expect.objectContaining({
        type: 'moved-tag',
        pods: ['metrics-0'],
        tagDigest: newer.pinned.split('@')[1],
      }),
    )
    await stage.project.deploy()
    expect(await shop.tryPod(newPod(newer.tag))).toEqual({
      images: [newer.pinned],
      mark: 'not-needed',
    })
  })

  test('a Job that is started by hand gets its Pod', async () => {
    const pod = await stage.functions.while(DOWN, async () => {
      await shop.ns.kubectl('create job by-hand --from=cronjob/report')
      return findPod('by-hand')
    })
    expect(describePod(pod)).toEqual(fromMap(built.report))
  })

  test('a Pod whose only covered tag is injected comes back under a new owner', async () => {
    const { tag, pinned } = images.alsoSigned
    expect(await tryInOutage(newPod(UNCOVERED, { annotations: { [INJECT]: tag } }))).toEqual({
      images: [UNCOVERED, pinned],
      mark: `used ${tag}`,
    })
  })

  test('a listed Pod with its digest is not marked, so it waits for no call', async () => {
    const { pinned } = built.report
    expect(await tryInOutage(newPod(pinned))).toEqual({ images: [pinned], mark: undefined })
  })

  test('a tag with two digests has no fallback, and each owner keeps its own', async () => {
    expect(await tryInOutage(newPod(built.split.tag))).toHaveProperty('refusal')
    for (const name of ['split-old', 'split-new']) {
      const running = await findPod(name)
      const { ownerReferences } = running.metadata
      expect(await tryInOutage(newPod(built.split.tag, { ownerReferences }))).toMatchObject({
        images: imagesOf(running),
      })
    }
  })

  test('the policy reads a map that has no fallbacks', async () => {
    const owners = (await shop.readMap()).filter((line) => !isFallback(line))
    await shop.withMap(owners, async () => {
      expect(await tryInOutage(shop.nextPod('web'))).toHaveProperty('images')
      expect(await tryInOutage(newPod(built.report.tag))).toHaveProperty('refusal')
    })
  })
}
