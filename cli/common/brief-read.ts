import type { KubeClient } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { withTimeout } from '#shared/timeout.ts'
import type { Io } from './io.ts'
import { connectCluster } from './kubeconfig.ts'

/** How long a command waits for a cluster that it can do without, milliseconds. A login plugin takes a few seconds. */
const BRIEF_MS = 10_000

/** Reads from a cluster, and gives up soon. Throws `AdmissionError`. */
export function readClusterBriefly<T>(
  io: Io,
  cluster: Pick<ClusterConfig, 'name' | 'context'>,
  options: { kubeconfig?: string | undefined },
  read: (client: KubeClient) => Promise<T>,
): Promise<T> {
  const call = { what: 'the cluster', code: 'CLUSTER_UNAVAILABLE' } as const
  return withTimeout(io.signal, BRIEF_MS, call, async (signal) =>
    read(await connectCluster(cluster, { ...io, signal }, options)),
  )
}
