import { setTimeout as sleep } from 'node:timers/promises'
import { vi } from 'vitest'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { pod } from '../objects.ts'
import type { Cluster } from './world.ts'

export const PODS = '/api/v1/namespaces/default/pods'
/** How the policy of `init` denies. */
export const NOT_SIGNED = ADMISSION_SAYS.notSignedBy(ADMISSION_SAYS.projectKey)

/** Between two rounds. It leaves the processor to the steps. */
const PAUSE_MS = 250

/** Asks for a Pod as a dry run. Returns `admitted`, or the refusal. */
export function tryPod({ api }: Cluster, image: string): Promise<string> {
  return api('POST', `${PODS}?dryRun=All`, pod(image, { name: 'tried' })).then(
    () => 'admitted',
    String,
  )
}

/** Creates a Pod, and reports as a kubelet would that it runs the pinned image. */
export async function runPod({ api }: Cluster, name: string, image: string, pinned: string) {
  const created = JSON.parse(await api('POST', PODS, pod(image, { name })))
  const imageID = pinned.replace(':1@', '@')
  const container = {
    name: 'app',
    image,
    imageID,
    ready: true,
    restartCount: 0,
    state: { running: {} },
  }
  const status = { phase: 'Running', containerStatuses: [container] }
  await api('PUT', `${PODS}/${name}/status`, { ...created, status })
}

export type Traffic = ReturnType<typeof createTraffic>

/** Keeps asking every cluster for a signed Pod, and those in `denying` for an unsigned one too. */
export function createTraffic(
  clusters: readonly Cluster[],
  images: Record<'signed' | 'unsigned', string>,
) {
  const denying = new Set<Cluster>()
  const wrong = new Set<string>()
  let rounds = 0
  let isFlowing = false
  let flowing = Promise.resolve()

  async function ask(cluster: Cluster): Promise<void> {
    const signed = await tryPod(cluster, images.signed)
    if (signed !== 'admitted') wrong.add(`${cluster.name}, signed: ${signed}`)
    if (!denying.has(cluster)) return
    const unsigned = await tryPod(cluster, images.unsigned)
    if (denying.has(cluster) && !unsigned.includes(NOT_SIGNED))
      wrong.add(`${cluster.name}, unsigned: ${unsigned}`)
  }

  async function flow(): Promise<void> {
    for (; isFlowing; rounds++) {
      await Promise.all(clusters.map(ask))
      await sleep(PAUSE_MS)
    }
  }

  return {
    denying,
    start(): void {
      if (isFlowing) return
      isFlowing = true
      flowing = flow()
    },
    async stop(): Promise<void> {
      isFlowing = false
      await flowing
    },
    /** Waits for a whole round from now on, and returns the wrong verdicts so far. */
    async listWrong(): Promise<string[]> {
      const enough = rounds + 2
      await vi.waitUntil(() => rounds >= enough, 180_000)
      return [...wrong]
    },
  }
}
