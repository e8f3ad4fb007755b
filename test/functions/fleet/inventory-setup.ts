import { afterAll } from 'vitest'
import { parse } from 'yaml'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createController } from '#functions/controller.ts'
import { deploymentOf } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'
import { finishedPod, minutesAgo, runningPod } from '#test/fakes/running.ts'
import { createWorld, policyText } from '#test/fakes/world.ts'

export interface Setup {
  tasks?: object
  platform?: object
  /** The Pods that have finished. */
  finished?: object[]
  /** The lists whose address has this text are forbidden. */
  forbidden?: string
  /** The run's time ends with the first request whose address has this text. */
  endsAt?: string
}

export const OF_FINISHED = 'Running'

export async function createInventory() {
  const world = await createWorld()
  afterAll(() => world.close())
  const [signed, unsigned] = [await world.push('app', ['release']), await world.push('bare', [])]
  const ownerReferences = [
    { apiVersion: 'apps/v1', kind: 'DaemonSet', name: 'web', uid: 'a', controller: true },
  ]
  const pods = [signed, signed, unsigned].map(({ pinned }, at) => ({
    ...runningPod('', [[pinned, '']]),
    metadata: { name: `web-${at}`, namespace: 'shop', ownerReferences },
  }))

  const job = await world.push('job', [])
  const ended = (minutes: number) =>
    finishedPod(runningPod('job', [[job.pinned, '']]), minutesAgo(60), minutesAgo(minutes))

  async function run({ tasks = {}, platform = {}, finished = [], forbidden, endsAt }: Setup) {
    const controller = {
      server: 'https://api.shop.test',
      tokenEnv: 'KUBE',
      audit: true,
      inventory: true,
      ...tasks,
    }
    const deployment = await deploymentOf([parse(policyText(world.keys))], {
      registries: { plainHttp: [world.registry.host] },
      clusters: [{ name: 'prod', tokens: [hashOf('prod')], controller }],
    })
    const deadline = new AbortController()
    const logged: object[] = []
    await createController(deployment, {
      env: { KUBE: 'secret' },
      async fetch(address, init) {
        if (endsAt && address.includes(endsAt)) deadline.abort()
        if (address.startsWith(world.registry.url)) return fetch(address, init)
        const items = address.includes(OF_FINISHED)
          ? finished
          : address.includes('/pods')
            ? pods
            : []
        const status = forbidden && address.includes(forbidden) ? 403 : 200
        return Response.json({ items }, { status })
      },
      log: (record) => void logged.push(record),
      hash: nodeHash,
      maxBodyBytes: 1000,
      ...platform,
    })('prod', deadline.signal)
    return logged
  }

  const failing = { line: 1, kind: 'DaemonSet', digest: unsigned.digest, pods: 1, state: 'failing' }
  const last = { event: 'inventory-end', lines: 2, pods: 3, intervalMinutes: 15 }
  return { world, signed, job, ended, run, failing, last }
}
