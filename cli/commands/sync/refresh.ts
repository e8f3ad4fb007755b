import { badInput } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { createAuditPorts } from '#cli/common/local/audit-ports.ts'
import { openCloudKeys } from '#cli/common/logins/cloud-keys.ts'
import { describeUnreadPullSecrets } from '#cli/common/logins/pull-secrets.ts'
import { readSavedLogins } from '#cli/common/logins/saved-logins.ts'
import { warnOnStderr } from '#cli/common/output/print.ts'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { fetchKeys } from '#cli/common/pin-keys.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createKms } from '#functions/adapters/ports.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { Pauses } from '#shared/tools/fleet/audit/pauses.ts'
import { keepWithoutLogin } from '#shared/tools/fleet/verified-list/missing-logins.ts'
import type { RefreshPorts } from '#shared/tools/fleet/verified-list/refresh.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'

/**
 * Selects the clusters with a verified list, for `--refresh-only`. Throws if a cluster named by
 * `--cluster` has no list, or if no cluster has one.
 */
export function selectWithList(
  clusters: readonly ClusterConfig[],
  flags: { cluster?: string[]; config: string },
): ClusterConfig[] {
  const selected = clusters.filter(({ replacements }) => replacements !== undefined)
  const other = clusters.find((each) => !selected.includes(each))
  if (other !== undefined && (flags.cluster !== undefined || selected.length === 0))
    throw badInput(
      `cluster ${other.name} has no verified list to refresh: set clusters[].replacements in ${flags.config}, and run \`countersign sync\``,
    )
  return selected
}

/**
 * Returns what a refresh needs to verify images, with the logins that `countersign audit` would
 * use. Nothing is loaded until it is first used.
 */
export function createRefresher(
  io: Io,
  job: { deployment: Deployment; file: string; cluster: ClusterConfig; client: KubeClient },
  isOptional: boolean,
): RefreshPorts {
  const { deployment, file, cluster, client } = job
  return {
    version: packageVersion(),
    build: packageBuild(),
    now: Date.now,
    isOptional,
    async fetchKeys() {
      const { lists } = await findVerifiedLists({ deployment, cluster, hash: nodeHash })
      const { config } = deployment
      const { env } = io
      return fetchKeys(
        lists.flatMap(({ policies }) => policies),
        config,
        {
          kms: createKms({ env }),
          cloud: openCloudKeys(config.kms, { env }),
          now: Date.now,
        },
      )
    },
    async verify(...call) {
      const missing = new Map<string, string>()
      const pauses = new Pauses({ now: Date.now, signal: io.signal })
      const logins = {
        saved: await readSavedLogins({ config: deployment.config, file }, io.env),
        onMissing: (host: string, why: string) => missing.set(host, why),
      }
      const { notes, ...ports } = await createAuditPorts(io, deployment, cluster, {
        logins,
        pauses,
      })
      for (const note of [...notes, ...describeUnreadPullSecrets([cluster])])
        warnOnStderr(io, 'sync')(note)
      const target = { cluster, connect: async () => client }
      const { verifyEntries } = openAudit(deployment, target, {
        ...ports,
        pauses,
        signal: io.signal,
      })
      return keepWithoutLogin(
        await verifyEntries(...call),
        missing,
        deployment.config.registries.copies,
      )
    },
  }
}
