import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import type { Diagnostic } from '#shared/errors.ts'

/** The cluster that `init` writes when it is given none, because a config needs one. */
export const PLACEHOLDER_CLUSTER = 'my-cluster'

/** Names that RFC 2606 reserves for examples, so that no endpoint can have them. */
const EXAMPLE_HOST = /(^|\.)(example(\.(com|net|org))?|invalid)\.?$/

/** Whether a URL has the host of an example. */
export function isPlaceholder(url: string): boolean {
  return EXAMPLE_HOST.test(new URL(url).hostname)
}

/** Warns of each `endpoint` that these clusters would call and that is still an example's. */
export function findPlaceholders(
  config: Config,
  clusters: readonly ClusterConfig[] = config.clusters,
): Diagnostic[] {
  const notes = new Map<string, string>()
  for (const cluster of clusters) {
    const urls: string[] = Object.values(expandEndpoint(getClusterEndpoint(config, cluster)))
    const url = urls.find(isPlaceholder)
    if (url === undefined) continue
    const host = new URL(url).hostname
    const path =
      cluster.webhooks?.endpoint === undefined
        ? 'endpoint'
        : `clusters[${config.clusters.indexOf(cluster)}].webhooks.endpoint`
    notes.set(
      path,
      `${host} is a placeholder, and webhooks that call it can block Pods. Set the endpoint to the URL of the functions before you register the webhooks`,
    )
  }
  return [...notes].map(([path, message]) => ({ path, message }))
}
