import { isForbidden, type KubeClient } from '../../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../../errors.ts'
import { objectsAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { Term } from '../../../webhook/platforms.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import type { DeployedCluster } from '../wanted.ts'
import { listOtherDeployments } from './applied.ts'
import { runsMutations } from './objects.ts'
import { listAddedTerms } from './platform-terms.ts'

const WEBHOOKS = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  resource: 'validatingwebhookconfigurations',
  namespace: '',
}

const MUTATING_RESOURCE = 'mutatingwebhookconfigurations'

export interface AppliedWebhooks {
  /** `static` means that none are stored, and that static ones got a dry-run Pod. */
  state?: 'present' | 'static' | 'missing' | 'unknown' | undefined
  /** For each validating webhook, the terms that a platform has added to its namespace selector. */
  addedTerms?: readonly (readonly Term[])[] | undefined
}

/**
 * Tells whether the cluster stores validating webhooks that call the functions as this cluster.
 * Throws `CLUSTER_REFUSED` if the webhooks show that the client reaches another cluster of the
 * config, whose Pods would be evaluated by the wrong policies. `key` is the config key that led
 * there.
 */
export async function checkWebhooks(
  client: KubeClient,
  subject: DeployedCluster,
  key: 'context' | 'controller.server',
): Promise<AppliedWebhooks> {
  const { cluster, deployment } = subject
  const applied = await listWebhooks(client, subject)
  if (applied === undefined) return { state: 'unknown' }
  const own = applied.filter((each) => each.cluster === cluster.name)
  if (own.length > 0) return { state: 'present', addedTerms: own.map(({ added }) => added) }
  const called = applied.map((each) => each.cluster)
  const other = deployment.config.clusters.find(({ name }) => called.includes(name))
  if (other === undefined) return { state: 'missing' }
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

async function listWebhooks(client: KubeClient, subject: DeployedCluster) {
  const { platform } = subject.cluster
  const read = (configuration: JsonObject) => {
    const terms = listAddedTerms(configuration, { platform })
    return objectsAt(configuration, 'webhooks').map((each, index) => ({
      cluster: parseWebhookUrl(each)?.cluster,
      added: terms[index] ?? [],
    }))
  }
  try {
    const webhooks = (await listOwn(client, subject, WEBHOOKS.resource)).map(read)
    const validating = webhooks.flat()
    // If the cluster has only MutatingPolicies, our validating configuration is empty.
    if (validating.some(({ cluster }) => cluster) || webhooks.every((each) => each.length > 0))
      return validating
    const mutating = await listOwn(client, subject, MUTATING_RESOURCE)
    return mutating.filter((each) => objectsAt(each, 'webhooks').every(runsMutations)).flatMap(read)
  } catch (thrown) {
    // Webhook URLs hold tokens, so an auditor need not have the right to read them.
    if (isForbidden(thrown)) return undefined
    throw thrown
  }
}

/** Lists the configurations of one resource, without those of other deployments. */
async function listOwn(client: KubeClient, subject: DeployedCluster, resource: string) {
  const all = await client.list({ ...WEBHOOKS, resource }, (item) => item)
  const others = listOtherDeployments(all, subject)
  return all.filter((each) => !others.includes(each))
}
