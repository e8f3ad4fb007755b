import type { KubeClient } from '../../../cluster/kube-client.ts'
import { AdmissionError } from '../../../errors.ts'
import { listAdmissionObjects } from '../inspect/cluster/installation.ts'
import type { AppliedWebhooks } from '../inspect/cluster/other-cluster.ts'
import { listNamespaces } from '../inspect/dry-run/namespaces.ts'
import { findStaticWebhooks, type StaticSearch } from '../inspect/functions/through-static.ts'
import { formatProblem } from '../inspect/problems.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import { type DeployedCluster, generateObjects } from '../inspect/wanted.ts'

/**
 * Tests the static webhooks of a cluster that stores none, if its config names them. The config
 * alone proves nothing. Throws `CLUSTER_REFUSED` if they call the functions as another cluster.
 */
export async function checkStaticWebhooks(
  client: KubeClient,
  subject: DeployedCluster,
  applied: AppliedWebhooks,
): Promise<AppliedWebhooks> {
  if (applied.state !== 'missing' || !isStaticCluster(subject.cluster)) return applied
  const found = await search(client, subject).catch((thrown) => {
    // An audit needs no right but to list, and it goes on while the functions hang.
    if (thrown instanceof AdmissionError) return undefined
    throw thrown
  })
  const problems = found?.state === 'static' ? found.comparison.problems : []
  const other = problems.find(({ type }) => type === 'other-cluster')
  if (other) throw new AdmissionError('CLUSTER_REFUSED', formatProblem(other))
  return { ...applied, state: found?.state ?? 'unknown' }
}

async function search(client: KubeClient, subject: DeployedCluster): Promise<StaticSearch> {
  const [{ wanted }, stored, namespaces] = await Promise.all([
    generateObjects(subject, 'token', undefined),
    listAdmissionObjects(client),
    listNamespaces(client),
  ])
  return findStaticWebhooks({ ...subject, client }, { wanted, stored, namespaces })
}
