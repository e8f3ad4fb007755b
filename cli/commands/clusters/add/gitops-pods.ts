import { loadDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { noteGitOpsPods } from '#shared/tools/fleet/gitops-pods/problems.ts'
import { listAdmissionObjects } from '#shared/tools/fleet/inspect/cluster/installation.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { adviseUpdate } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import type { Inspected } from './inspect.ts'
import type { AddFlags } from './types.ts'

interface Job {
  found: Inspected
  flags: AddFlags
  /** The config and the cluster's entry as they will be saved. */
  config: Config
  cluster: ClusterConfig
}

/** Warns of Flux's and Argo CD's own Pods. Any tenant can set their labels, so it excludes nothing. */
export async function warnOfGitOpsPods({ found, flags, config, cluster }: Job): Promise<string[]> {
  const { client } = found
  const read = async () => {
    // Warnings about the policies are left to `lint`.
    const { deployment } = await loadDeployment(flags.config, () => undefined)
    const stored = cluster.replacements ? await listAdmissionObjects(client) : []
    return { deployment: { ...deployment, config }, hash: nodeHash, stored, now: Date.now() }
  }
  const problems = await noteGitOpsPods({ client, cluster, update: adviseUpdate(cluster), read })
  return problems.map(formatProblem)
}
