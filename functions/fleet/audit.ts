import { createContextPorts } from '#functions/adapters/cluster-access.ts'
import { openLive } from '#functions/adapters/live.ts'
import { createKms, type Platform } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { type AuditOptions, type AuditTarget, auditFleet } from '#shared/tools/fleet/audit/fleet.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'

interface Options extends Omit<AuditOptions, 'live' | 'context' | 'now'> {
  platform: Platform
  /** The registry client and verifier, in place of those that the config describes. */
  live?: Live | undefined
}

/** `auditFleet` with the adapters of the config. Throws `CONFIG_INVALID` if its registry logins are not set. */
export async function auditClusters(
  { config, policies, background = [] }: Omit<Deployment, 'hash'>,
  targets: readonly AuditTarget[],
  { platform: given, live, ...options }: Options,
): Promise<AuditReport> {
  const platform = withSecrets(config, given)
  return auditFleet([...policies, ...background], targets, {
    ...options,
    live: deduplicateCalls(live ?? (await openLive(config, platform, createKms(platform)))),
    context: createContextPorts(config, platform),
    now: platform.now ?? Date.now,
  })
}
