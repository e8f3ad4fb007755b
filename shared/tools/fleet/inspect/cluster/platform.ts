import type { KubeClient } from '../../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../../deployment/config.ts'
import { AdmissionError } from '../../../../errors.ts'
import { findPlatformRisks, PLATFORMS } from '../../../webhook/platforms.ts'
import { listShownPlatforms, readVersion } from '../../recognize.ts'
import { note, type Problem } from '../problems.ts'
import { adviseUpdate } from '../static-webhooks.ts'
import type { DeployedCluster } from '../wanted.ts'

/**
 * Returns a note if the cluster runs on another platform than its config names, and one for each
 * setting that cannot work on its platform.
 */
export async function notePlatform(client: KubeClient, cluster: ClusterConfig): Promise<Problem[]> {
  const { platform } = cluster
  const risks = findPlatformRisks(cluster).map(({ message, fix }) => note('platform', message, fix))
  // An error is ignored here, because the requests that follow report a cluster that does not
  // answer.
  const { platforms } = await listShownPlatforms(client).catch((thrown) => {
    if (thrown instanceof AdmissionError) return { platforms: [] }
    throw thrown
  })
  const [shown] = platforms
  // A cluster of Rancher on EKS may name either, but one on Autopilot needs more than `gke`.
  const isNamed = platforms.some((each) => each === platform) && !shown?.startsWith(`${platform}-`)
  if (shown === undefined || isNamed) return risks
  const { title, exclusion } = PLATFORMS[shown]
  const named = platform === undefined ? 'no platform' : `platform ${platform}`
  const effect = exclusion ? ", which takes the platform's own namespaces out of the webhooks" : ''
  const fix = `set the cluster's platform to ${shown}${effect}`
  return [
    note('platform', `the cluster runs on ${title}, but its config names ${named}`, fix),
    ...risks,
  ]
}

/**
 * Returns a note if `clusters[].kubernetes` is not the version that the cluster runs, as after an
 * upgrade.
 */
export async function noteVersion(
  client: KubeClient,
  { cluster, tool }: Pick<DeployedCluster, 'cluster' | 'tool'>,
): Promise<Problem[]> {
  if (cluster.kubernetes === undefined) return []
  const { kubernetes } = await readVersion(client).catch((thrown) => {
    if (thrown instanceof AdmissionError) return cluster
    throw thrown
  })
  if (kubernetes === cluster.kubernetes) return []
  const message = `the cluster runs Kubernetes ${kubernetes}, but its webhooks, scans and simulations are made for ${cluster.kubernetes}`
  const fix = `set \`kubernetes: "${kubernetes}"\` for the cluster in the config, then deploy and ${adviseUpdate({ ...cluster, tool }, 'sync')}`
  return [note('kubernetes-version', message, fix)]
}
