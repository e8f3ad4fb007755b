import pLimit from 'p-limit'
import type { Api } from '#test/cluster/parts/api.ts'
import type { Webhooks } from '../contender.ts'
import type { TaggedImage } from '../images.ts'
import { send, times } from '../load.ts'

/** Pods that a cluster needs at one moment. */
export interface Arrival {
  title: string
  /** The Pods of each ReplicaSet, which has an image of its own. */
  replicas: readonly number[]
  rounds: number
}

export const ONE_POD: Arrival = { title: 'One Pod', replicas: [1], rounds: 9 }
export const SMALL_ROLLOUT: Arrival = {
  title: 'A rollout of 10 replicas',
  replicas: [10],
  rounds: 5,
}
export const ROLLOUT: Arrival = { title: 'A rollout of 50 replicas', replicas: [50], rounds: 3 }
export const DRAIN: Arrival = {
  title: 'A drained node, 100 Pods of 40 images',
  replicas: times(40, (i) => 2 + (i % 2)),
  rounds: 2,
}
export const ARRIVALS = [ONE_POD, SMALL_ROLLOUT, ROLLOUT, DRAIN]

/** The default of kube-controller-manager's `--concurrent-replicaset-syncs`. */
const WORKERS = 5

/** The ReplicaSet controller creates one Pod, then two at once, then four. */
export function batchesOf(pods: number, size = 1): number[] {
  return pods <= size ? [pods] : [size, ...batchesOf(pods - size, size * 2)]
}

/** Creates the Pods as that controller does, but without its rate limit. Gives the latency of each. */
export async function arrive(
  api: Api,
  webhooks: Webhooks,
  { replicas }: Arrival,
  images: readonly TaggedImage[],
): Promise<number[]> {
  const latenciesMs: number[] = []
  await pLimit(WORKERS).map(replicas, async (count, i) => {
    for (const size of batchesOf(count)) {
      const pods = times(size, () => [images[i]!])
      latenciesMs.push(...(await send(api, webhooks, pods, size)))
    }
  })
  return latenciesMs
}
