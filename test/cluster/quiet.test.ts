// @module-tag full
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { workload } from './parts/objects.ts'
import { describeCluster, images, installed, ns, PINNING_WORKLOADS, stage } from './parts/suite.ts'

async function createDeployments(count: number, prefix: string, image: string): Promise<void> {
  const items = Array.from({ length: count }, (_, index) =>
    workload('Deployment', image, { name: `${prefix}-${index}` }),
  )
  await ns.kubectl('create -f -', { apiVersion: 'v1', kind: 'List', items })
  await available()
}

async function available(): Promise<void> {
  const waiting = async () => {
    await ns.runPods()
    const all = await ns.list('Deployment')
    return all.filter(({ spec, status }) => status?.availableReplicas !== spec.replicas).length
  }
  await expect.poll(waiting, { interval: 500 }).toBe(0)
}

describeCluster('a cluster that is left alone', () => {
  installed(() => PINNING_WORKLOADS)

  test('50 Deployments, old and new, see no write for a minute', async () => {
    await stage.beforeWebhooks(async () => {
      await createDeployments(10, 'old', images.signed.tag)
      await ns.kubectl('scale deployments --all --replicas=2')
      await createDeployments(10, 'unsigned', images.unsigned.tag)
    })
    await ns.kubectl('scale deployments --all --replicas=1')
    await createDeployments(30, 'new', images.signed.tag)
    // The controller copies annotations, so that every ReplicaSet is written once more.
    await ns.kubectl('annotate deployments --all team=shop')
    await ns.atRest(3000)
    const versions = await ns.versions()
    const calls = ns.calls().length

    await sleep(60_000)

    expect(await ns.versions()).toEqual(versions)
    expect(ns.calls().slice(calls)).toEqual([])
    expect(await ns.list('ReplicaSet')).toHaveLength(50)
  })
})
