import type { Io } from '#cli/common/io.ts'
import { connectCluster } from '#cli/common/kubeconfig.ts'
import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { AdmissionError } from '#shared/errors.ts'
import { getObjects } from '#shared/fleet/audit/fields.ts'
import { type KubeClient, KubeStatusError } from '#shared/fleet/client.ts'
import { parseWebhookUrl } from '#shared/webhook/url.ts'

const WEBHOOKS = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  resource: 'validatingwebhookconfigurations',
  namespace: '',
}

/**
 * Connects to a cluster. Throws `CLUSTER_REFUSED` if its webhooks show that the context points at
 * another one, whose Pods would otherwise be reported under the wrong name.
 */
export async function connectChecked(
  cluster: ClusterConfig,
  { clusters }: Config,
  io: Io,
  options: { kubeconfig?: string | undefined },
): Promise<KubeClient> {
  const client = await connectCluster(cluster, io, options)
  const called = await listCalledClusters(client)
  const other = clusters.find(({ name }) => called.includes(name))
  if (other === undefined || called.includes(cluster.name)) return client
  throw new AdmissionError(
    'CLUSTER_REFUSED',
    `the webhooks in kubeconfig context ${cluster.context ?? cluster.name} belong to cluster ${other.name}: correct clusters[].context`,
  )
}

async function listCalledClusters(client: KubeClient): Promise<string[]> {
  try {
    const names = await client.list(WEBHOOKS, (configuration) =>
      getObjects(configuration, 'webhooks').flatMap((each) => parseWebhookUrl(each)?.cluster ?? []),
    )
    return names.flat()
  } catch (thrown) {
    // Webhook URLs hold tokens, so an auditor need not have the right to read them.
    if (thrown instanceof KubeStatusError && thrown.status === 403) return []
    throw thrown
  }
}
