import type { Io } from '#cli/common/io.ts'
import type { LoginSources } from '#cli/common/logins/registry-logins.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Naming } from '#functions/adapters/named-registries.ts'
import { nodeNetwork } from '#functions/adapters/network-node.ts'
import { getFetch, type Platform } from '#functions/adapters/ports.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import type { Pauses } from '#shared/tools/fleet/audit/pauses.ts'
import { waitOutPauses } from '#shared/tools/fleet/audit/wait-out.ts'
import { getLocalVariables, toLocalDeployment } from './deployment.ts'
import { createProjectClients } from './project-clients.ts'

interface AuditPortOptions {
  logins?: Pick<LoginSources, 'saved' | 'onMissing'>
  /** With these, the clients wait for a host that asks for it. */
  pauses?: Pauses
  /** Defaults to the deployment, as in the functions. */
  naming?: Naming
}

/** What a command verifies a cluster's images with, and notes on the logins that it has chosen. */
export async function createAuditPorts(
  io: Io,
  deployment: Deployment,
  cluster: ClusterConfig,
  { logins, pauses, naming = deployment }: AuditPortOptions = {},
) {
  const platform: Platform = {
    ...nodeNetwork,
    env: io.env,
    log: () => undefined,
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
  }
  // An audit needs no sealing key and no event sinks, so their variables need not be set.
  const local = await toLocalDeployment(deployment, cluster)
  const env = { ...io.env, ...getLocalVariables() }
  const fetch = pauses?.watch(getFetch(platform)) ?? getFetch(platform)
  const { live, notes } = await createProjectClients(
    { fetch, env, offline: false, config: local.config, logins, getNaming: () => naming },
    true,
  )
  return { platform, live: pauses ? waitOutPauses(live, pauses) : live, notes }
}
