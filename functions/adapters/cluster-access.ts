import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { createClusterClient } from '#shared/cluster/client.ts'
import { createHttpClient } from '#shared/cluster/http.ts'
import type { ClusterClient, ContextPorts } from '#shared/cluster/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { FetchPort } from '#shared/ports.ts'
import { getFetch, type Platform } from './ports.ts'
import { bearerHeader, resendAfterRotation } from './secrets/resend.ts'
import { readVariable } from './variables.ts'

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
        server: api.server,
        token: (signal) => readVariable(platform, api.tokenEnv, signal),
        fetch: fetchTo(api, platform),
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

/** A fetch for one login at a cluster. It follows a rotation of the login's token. */
export function fetchTo(login: { ca?: string; tokenEnv?: string }, platform: Platform): FetchPort {
  const headers = login.tokenEnv === undefined ? [] : [bearerHeader(login.tokenEnv)]
  return resendAfterRotation(fetchTrusting(login, platform), platform, headers)
}

/** A fetch that trusts the cluster's private CA, if it has one. */
function fetchTrusting({ ca }: { ca?: string }, platform: Platform): FetchPort {
  const { trustingFetch } = platform
  if (ca === undefined) return getFetch(platform)
  let made: Promise<FetchPort> | undefined
  return async (url, init) => {
    if (trustingFetch === undefined) {
      throw new AdmissionError(
        'CLUSTER_REFUSED',
        'this platform trusts only public CAs, but the cluster uses a private CA',
      )
    }
    made ??= trustingFetch(ca)
    return (await made)(url, init)
  }
}
