import pLimit from 'p-limit'
import { loadDeployment } from '#cli/common/deployment.ts'
import { getCaFile } from '#cli/common/webhooks/ca.ts'
import { readTextIfThere } from '#cli/files/read.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { fieldAt, objectAt, stringAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { readApplied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import { CLUSTERS_READ_AT_ONCE, tryCluster } from './check/clusters.ts'
import { createFaultPrinter } from './check/faults.ts'
import { CheckFailed } from './check.ts'
import type { Job } from './job.ts'

// A new version can pass its check and still lock a cluster out, if its address or certificate
// changes. This file finds the addresses that the clusters call, so that the targets can test them.

/** An address that a cluster's API server calls. */
export interface CalledAddress {
  cluster: ClusterConfig
  /** Without a path, which would hold the cluster's token. */
  url: URL
  /** The CAs that the API server trusts for it, as PEM. Without them, it trusts the public ones. */
  ca: string | undefined
  /**
   * Where the address comes from:
   * - `webhooks`: the cluster's applied webhooks.
   * - `config`: the config, because the cluster has no applied webhooks. It may have static ones.
   * - `unread`: the config, because the cluster's webhooks could not be read.
   */
  source: 'webhooks' | 'config' | 'unread'
}

/** A change after which a cluster could no longer call. */
export interface Lockout {
  cluster: string
  message: string
}

export async function listCalledAddresses(job: Job): Promise<CalledAddress[]> {
  const { configFile } = job
  const { deployment } = await loadDeployment(configFile, () => undefined)
  const list = async (cluster: ClusterConfig): Promise<CalledAddress[]> => {
    const subject = { deployment, cluster, hash: nodeHash }
    const read = await tryCluster(job, cluster, (client) => readApplied(subject, client))
    const webhooks = 'result' in read ? read.result.own.flatMap(getWebhooks) : undefined
    if (webhooks?.length) return webhooks.map((each) => ({ cluster, ...readClientConfig(each) }))
    const caFile = getCaFile({ config: configFile }, cluster)
    const ca = caFile === undefined ? undefined : await readTextIfThere(caFile)
    const source = webhooks ? 'config' : 'unread'
    const urls: string[] = Object.values(
      expandEndpoint(getClusterEndpoint(deployment.config, cluster)),
    )
    return urls.map((url) => ({ cluster, url: new URL('/', url), ca, source }))
  }
  const found = await pLimit(CLUSTERS_READ_AT_ONCE).map(deployment.config.clusters, list)
  const same = groupsOf(found.flat(), ({ cluster, url, ca }) => `${cluster.name} ${url} ${ca}`)
  return same.map(([first]) => first)
}

function readClientConfig(webhook: JsonObject): Omit<CalledAddress, 'cluster'> {
  const client = objectAt(webhook, 'clientConfig')
  const service = `${stringAt(client, 'service', 'name')}.${stringAt(client, 'service', 'namespace')}`
  const port = fieldAt(client, 'service', 'port') ?? 443
  return {
    url: new URL('/', stringAt(client, 'url') || `https://${service}.svc:${port}`),
    ca: Buffer.from(stringAt(client, 'caBundle'), 'base64').toString() || undefined,
    source: 'webhooks',
  }
}

/** Says when a cluster no longer needs an old address. */
export function describeMove(cluster: ClusterConfig): string {
  return isStaticCluster(cluster)
    ? 'every API server has static webhooks with another endpoint'
    : '`countersign sync` has given them another endpoint'
}

/** Prints the lockouts. Throws `CheckFailed` if there is one, unless `--force` accepts them. */
export function refuseLockouts(job: Job, lockouts: readonly Lockout[]): void {
  const { io, isForced } = job
  createFaultPrinter(job)(lockouts.map((each) => ({ ...each, kind: 'caller' })))
  if (isForced || lockouts.length === 0) return
  io.err('To lock those clusters out on purpose, run `npm run deploy -- --force`.\n')
  throw new CheckFailed()
}
