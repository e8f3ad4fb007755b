import type { ClusterConfig } from '../../../deployment/config.ts'
import { adviseCommit, type GitOpsTool } from './cluster/gitops-tool.ts'

// Static webhooks are in files of the API server, which no command can read or write. So wherever
// other clusters are told to sync, a cluster with static webhooks needs other advice.

/** The first version of Kubernetes with manifest-based admission. */
export const FIRST_STATIC_MINOR = 36

export const STATIC_GUIDE = 'docs/guides/api-server.md#load-the-webhooks-from-static-files'

type Named = Pick<ClusterConfig, 'name' | 'webhooks'>

/** True if the config says that the cluster has static webhooks. It does not show that it has. */
export function isStaticCluster({ webhooks }: Pick<ClusterConfig, 'webhooks'>): boolean {
  return webhooks?.flavour === 'static'
}

/** Says, as an imperative, what to do with the files that this `countersign webhooks` writes. */
export function adviseInstall(command: string): string {
  return `install the files of \`${command}\` on every API server`
}

/**
 * Says, as an imperative, how the cluster gets the webhooks of the project's files. `bySync` is the
 * advice for a cluster whose webhooks are neither static nor applied by `tool`.
 */
export function adviseUpdate(
  cluster: Named & { tool?: GitOpsTool | undefined },
  bySync = 'run `countersign sync`',
): string {
  const { name, tool } = cluster
  if (isStaticCluster(cluster))
    return adviseInstall(`countersign webhooks --cluster ${name} --out out/${name}`)
  return tool ? adviseCommit(tool, name) : bySync
}

/**
 * Says how to get rid of stored webhooks beside static ones. Both sets give the same answers, so
 * only the operator can know that the static ones are in force.
 */
export function adviseRemoval(sync: string): string {
  return `once every API server has loaded the static files (${STATIC_GUIDE}), delete the stored webhooks with \`${sync} --remove\``
}

/** A line for each cluster with static webhooks, to follow general advice to sync. */
export function listStaticSteps(clusters: readonly Named[]): string[] {
  return clusters
    .filter(isStaticCluster)
    .map(
      (each) =>
        `Cluster ${each.name} has static webhooks, which no sync writes: ${adviseUpdate(each)}.`,
    )
}
