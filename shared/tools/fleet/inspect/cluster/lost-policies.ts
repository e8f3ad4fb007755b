import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { getClusterPolicies } from '../../../../deployment/deployment.ts'
import { isMutatingScope, URL_HASH_SUFFIX } from '../../../../policy/types.ts'
import { getRoute, parseWebhookUrl } from '../../../webhook/url.ts'
import type { Subject } from '../wanted.ts'
import { readApplied } from './applied.ts'
import { listDenyingWebhooks } from './objects.ts'

/** The policies that the applied webhooks name, and for whose lack functions of these files would deny. */
export async function findLostPolicies(subject: Subject, client: KubeClient): Promise<string[]> {
  const { deployment, cluster, hash } = subject
  const { policyBundle, staleWebhooks } = deployment.config
  // With a bundle, the files do not say which policies the functions have.
  if (policyBundle !== undefined || cluster.mode === 'audit') return []
  const { names } = getClusterPolicies(deployment, cluster, hash)
  const lost = listDenyingWebhooks((await readApplied(subject, client)).own).flatMap((webhook) => {
    const url = parseWebhookUrl(webhook)
    if (url === undefined) return []
    // Without hashes, a webhook of MutatingPolicies runs what it names, as under `deny`.
    const isEvaluated = !isMutatingScope(url.scope) || url.path.endsWith(URL_HASH_SUFFIX)
    if (staleWebhooks === 'evaluate' && isEvaluated) return []
    return getRoute(webhook)
      .slice(2)
      .filter((name) => !names[url.scope].has(name))
  })
  return [...new Set(lost)]
}
