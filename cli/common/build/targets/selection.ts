import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { getClusterEndpoint } from '#shared/deployment/endpoints.ts'

/** What is built, and the whole config, by which errors are placed: `--cluster` changes indexes. */
export interface Selection {
  deployment: Deployment
  whole: Config
}

export interface PlacedCluster {
  cluster: ClusterConfig
  /** `clusters[2]`. */
  path: string
  /** The URLs that it calls, each with its key in the config. */
  endpoints: readonly { url: URL; path: string }[]
}

export function listClusters({ deployment: { config }, whole }: Selection): PlacedCluster[] {
  return config.clusters.map((cluster) => {
    const path = `clusters[${whole.clusters.findIndex(({ name }) => name === cluster.name)}]`
    const key = cluster.webhooks?.endpoint === undefined ? 'endpoint' : `${path}.webhooks.endpoint`
    const endpoint = getClusterEndpoint(config, cluster)
    const endpoints =
      typeof endpoint === 'string'
        ? [{ url: new URL(endpoint), path: key }]
        : Object.entries(endpoint).map(([name, url]) => ({
            url: new URL(url),
            path: `${key}.${name}`,
          }))
    return { cluster, path, endpoints }
  })
}

/** The keys of a config that name this variable. */
export function findVariableKeys(value: unknown, name: string, path = ''): string[] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, member]) => {
    const at = Array.isArray(value) ? `${path}[${key}]` : `${path}${path && '.'}${key}`
    return /^env$|Env$/.test(key) && member === name ? [at] : findVariableKeys(member, name, at)
  })
}
