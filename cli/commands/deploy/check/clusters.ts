import pLimit from 'p-limit'
import { refuseInterrupted } from '#cli/common/errors.ts'
import { listContexts } from '#cli/common/kubeconfig/context.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import { PLACEHOLDER_CLUSTER } from '#cli/common/placeholder.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { isForbidden, type KubeClient } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { toAdmissionError } from '#shared/errors.ts'
import type { JsonObject } from '#shared/json.ts'
import { withTimeout } from '#shared/timeout.ts'
import {
  NO_SAMPLE,
  type Sample,
  sampleRunningPods,
} from '#shared/tools/fleet/inspect/check/sample.ts'
import { listPodPolicies } from '#shared/tools/fleet/inspect/check/sampled-pod.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { listNamespaces } from '#shared/tools/fleet/inspect/dry-run/namespaces.ts'
import type { DeployedCluster } from '#shared/tools/fleet/inspect/wanted.ts'
import type { Job } from '../job.ts'

/** Clusters that are read at once. Each costs a kubectl process. */
export const CLUSTERS_READ_AT_ONCE = 20
/** The timeout for logging in to one cluster and reading its webhooks and Pods, milliseconds. */
const READ_TIMEOUT_MS = 30_000

/** Where the functions treat several clusters alike, Pods are sampled from this many of them. */
const SAMPLES_OF_ALIKE_CLUSTERS = 2

/** What `deploy` has read of a cluster before it changes anything. */
export interface ReadCluster {
  subject: DeployedCluster
  /** Absent if the cluster could not be reached, or its context leads to another cluster. */
  client?: KubeClient
  /** Our webhook configurations in it. Absent if they could not be read. */
  applied?: JsonObject[]
  /** The running Pods that both versions are asked about. */
  sample: Sample
  /** Why `applied` is absent. */
  unreadWebhooks?: string
  /** Why the sample has no running Pods. */
  unreadPods?: string
  isPlaceholder?: boolean
}

export async function readClusters(job: Job, deployment: Deployment): Promise<ReadCluster[]> {
  const clusters = await pLimit(CLUSTERS_READ_AT_ONCE).map(
    deployment.config.clusters,
    async (cluster) => {
      const subject = { deployment, cluster, hash: nodeHash }
      if (await isPlaceholder(job, cluster)) {
        const unreadPods =
          'your kubeconfig has no context of this name, so the cluster is skipped as the placeholder that `init` wrote'
        return { subject, sample: NO_SAMPLE, unreadPods, isPlaceholder: true }
      }
      const read = await tryCluster(job, cluster, (client) => readCluster(subject, client))
      if ('result' in read) return read.result
      return { subject, sample: NO_SAMPLE, unreadWebhooks: read.reason, unreadPods: read.reason }
    },
  )
  return deduplicateSamples(clusters)
}

/**
 * Drops the samples of a policy and registry that enough other clusters already cover. Clusters
 * with the same policies and no login of their own get the same answers from the functions.
 */
function deduplicateSamples(clusters: readonly ReadCluster[]): ReadCluster[] {
  const counts = new Map<string, number>()
  return clusters.map((read) => {
    const { name, policies, exceptions, mode, api, pullSecrets } = read.subject.cluster
    const groups = read.sample.groups.filter(({ policy, registry }) => {
      const key = JSON.stringify([
        policy,
        registry,
        policies,
        exceptions,
        mode,
        (api || pullSecrets) && name,
      ])
      const count = counts.get(key) ?? 0
      counts.set(key, count + 1)
      return count < SAMPLES_OF_ALIKE_CLUSTERS
    })
    return { ...read, sample: { ...read.sample, groups } }
  })
}

/** True for the placeholder cluster that `init` writes, which never calls the functions. */
export async function isPlaceholder(
  { io }: Job,
  { name, context }: Pick<ClusterConfig, 'name' | 'context'>,
): Promise<boolean> {
  if (name !== PLACEHOLDER_CLUSTER || context !== undefined) return false
  const contexts = await listContexts(io, undefined).catch((): string[] => [])
  return !contexts.includes(name)
}

/** Logs in to a cluster, and returns the result of `work` or else why it has failed. */
export async function tryCluster<Result>(
  { io }: Job,
  cluster: Pick<ClusterConfig, 'name' | 'context'>,
  work: (client: KubeClient) => Promise<Result>,
): Promise<{ result: Result } | { reason: string }> {
  const givenUp = new AbortController()
  const signal = AbortSignal.any([io.signal, givenUp.signal])
  try {
    const result = await withTimeout(io.signal, READ_TIMEOUT_MS, 'reading it', async () =>
      work(await connectCluster(cluster, { ...io, signal })),
    )
    return { result }
  } catch (thrown) {
    givenUp.abort()
    refuseInterrupted(io.signal)
    return { reason: toAdmissionError(thrown, 'reading it').message }
  }
}

async function readCluster(subject: DeployedCluster, client: KubeClient): Promise<ReadCluster> {
  const webhooks = await readApplied(subject, client).then(
    ({ own }) => ({ applied: own }),
    (thrown) => {
      // A login may be forbidden to read webhook configurations, because they hold the cluster
      // token. Its Pods can still be sampled.
      if (!isForbidden(thrown)) throw thrown
      return { unreadWebhooks: toAdmissionError(thrown, 'reading them').message }
    },
  )
  const read = { subject, client, ...webhooks }
  if (listPodPolicies(subject).length === 0) return { ...read, sample: NO_SAMPLE }
  const namespaces = await listNamespaces(client)
  const sample = await sampleRunningPods({ ...subject, client, now: Date.now() }, namespaces)
  if (sample.seen !== 'none') return { ...read, sample }
  return { ...read, sample, unreadPods: 'this login may not list Pods' }
}
