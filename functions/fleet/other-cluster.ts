import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { type KubeClient, KubeStatusError } from '#shared/cluster/kube-client.ts'
import { AdmissionError } from '#shared/errors.ts'
import { objectsAt } from '#shared/json/fields.ts'
import type { ClusterAudit } from '#shared/tools/fleet/audit/report.ts'
import { parseWebhookUrl } from '#shared/tools/webhook/url.ts'

const WEBHOOKS = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  resource: 'validatingwebhookconfigurations',
  namespace: '',
}

/**
 * Tells whether the cluster stores validating webhooks that call the functions as this cluster.
 *
 * Throws `CLUSTER_REFUSED` if the webhooks show that the client reaches another cluster of the config,
 * whose Pods would be judged by the wrong policies. `key` is the config key that led there.
 */
export async function checkWebhooks(
  client: KubeClient,
  cluster: ClusterConfig,
  { clusters }: Config,
  key: 'context' | 'controller.server',
): Promise<NonNullable<ClusterAudit['webhooks']>> {
  const called = await listCalledClusters(client)
  if (called === undefined) return 'unknown'
  if (called.includes(cluster.name)) return 'present'
  const other = clusters.find(({ name }) => called.includes(name))
  if (other === undefined) return 'missing'
  const where =
    key === 'context'
      ? `in kubeconfig context ${cluster.context ?? cluster.name}`
      : `at ${cluster.controller?.server}`
  const isInherited =
    key !== 'context' && cluster.server?.replace(/\/$/, '') === cluster.controller?.server
  throw new AdmissionError(
    'CLUSTER_REFUSED',
    `the webhooks ${where} belong to cluster ${other.name}: correct clusters[].${isInherited ? 'server' : key}`,
  )
}

async function listCalledClusters(client: KubeClient): Promise<string[] | undefined> {
  try {
    const names = await client.list(WEBHOOKS, (configuration) =>
      objectsAt(configuration, 'webhooks').flatMap((each) => parseWebhookUrl(each)?.cluster ?? []),
    )
    return names.flat()
  } catch (thrown) {
    // Webhook URLs hold tokens, so an auditor need not have the right to read them.
    if (thrown instanceof KubeStatusError && thrown.status === 403) return undefined
    throw thrown
  }
}
