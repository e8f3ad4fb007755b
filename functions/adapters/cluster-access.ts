import { createClusterClient } from '#shared/cluster/client.ts'
import { createHttpClient } from '#shared/cluster/http.ts'
import type { ClusterClient, ContextPorts } from '#shared/cluster/types.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { openLogin } from './cluster-login/open.ts'
import { getFetch, type Platform } from './ports.ts'

/**
 * The clients that policies use besides registries: one per cluster with an `api`, and one for
 * `http.*`. This is a separate module because most deployments never load it.
 */
export function createContextPorts(config: Config, platform: Platform): ContextPorts {
  const { now = Date.now } = platform
  const clients = new Map<string, ClusterClient>()
  const clientOf = ({ name, api }: ClusterConfig): ClusterClient | undefined => {
    if (api === undefined) return undefined
    const made =
      clients.get(name) ??
      createClusterClient({
        ...openLogin(api, platform),
        now,
        maxMemoryBytes: platform.maxClusterMemoryBytes,
      })
    clients.set(name, made)
    return made
  }
  const { http } = config
  return {
    cluster: (name) => {
      const cluster = config.clusters.find((each) => each.name === name)
      return cluster && clientOf(cluster)
    },
    ...(http !== undefined && {
      http: createHttpClient({
        fetch: getFetch(platform),
        ...(platform.trustingFetch && { trusting: platform.trustingFetch }),
        now,
        allow: http.allow,
        plainHttp: http.plainHttp,
        inNamespaces: http.namespacedPolicies,
      }),
    }),
  }
}
