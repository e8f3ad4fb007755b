import { createContextPorts } from '#functions/adapters/cluster-access.ts'
import { openLive } from '#functions/adapters/live.ts'
import type { Naming } from '#functions/adapters/named-registries.ts'
import { createKms, getFetch, type Platform } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { deduplicateCalls } from '#shared/engine/host-calls/deduplicate.ts'
import type { Live } from '#shared/engine/host-calls/types.ts'
import { once } from '#shared/lazy.ts'
import { isValidatingKind } from '#shared/policy/types.ts'
import {
  type AuditOptions,
  type AuditTarget,
  auditFleet,
  listTarget,
} from '#shared/tools/fleet/audit/fleet.ts'
import { createNewPodLister } from '#shared/tools/fleet/audit/new-pods.ts'
import type { PinningInForce } from '#shared/tools/fleet/audit/pinning/forms.ts'
import { createPlanner } from '#shared/tools/fleet/audit/plans.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { waitOutPauses } from '#shared/tools/fleet/audit/wait-out.ts'
import { checkPinning } from '#shared/tools/fleet/native/pinning-check.ts'
import { createEntryVerifier } from '#shared/tools/fleet/verified-list/entries.ts'
import { countRefreshed } from '#shared/tools/fleet/verified-list/forecast/refreshed.ts'
import type { EntryVerifier } from '#shared/tools/fleet/verified-list/verdicts.ts'

interface Options extends Omit<AuditOptions, 'live' | 'context' | 'now'> {
  platform: Platform
  /**
   * The registry client and verifier, in place of those that the config describes. With `pauses`,
   * they have to wait for those already.
   */
  live?: Live | undefined
}

/** `auditFleet` with the adapters of the config. Throws `CONFIG_INVALID` if its registry logins are not set. */
export async function auditClusters(
  { config, policies, background = [] }: Omit<Deployment, 'hash'>,
  targets: readonly AuditTarget[],
  options: Options,
): Promise<AuditReport> {
  const all = [...policies, ...background]
  return auditFleet(all, targets, await openPorts({ config, policies: all }, options))
}

/** `createNewPodLister` and `checkPinning` with the adapters of the config. Throws as `auditClusters` does. */
export async function openWhatIf(
  { config, policies }: Pick<Deployment, 'config' | 'policies'>,
  options: Options,
) {
  const ports = await openPorts({ config, policies }, options)
  return {
    listNewPods: createNewPodLister(policies, ports),
    checkPinning: (target: AuditTarget, inForce: PinningInForce) =>
      checkPinning(policies, target, { ...ports, inForce }),
  }
}

/**
 * Shared by the refresh and the audit of one run, so that the cluster is listed once, and no call
 * to a registry or a key service is repeated.
 */
export interface OpenAudit {
  verifyEntries: EntryVerifier
  audit(): Promise<AuditReport>
}

/**
 * Makes no calls until one of its functions is used. It shares no verdict with another run, so an old
 * one cannot renew an entry of the verified list. Without `willAudit` it lists only what the
 * refresh needs, and `audit` has to list again. Both functions throw as `auditClusters` does.
 */
export function openAudit(
  { config, policies, background = [] }: Omit<Deployment, 'hash'>,
  target: AuditTarget,
  { willAudit, ...options }: Omit<Options, 'proposed' | 'isUndeployed'> & { willAudit?: boolean },
): OpenAudit {
  const all = [...policies, ...background]
  const getPorts = once(() => openPorts({ config, policies: all }, options))
  const listed = willAudit ? all : policies.filter(({ kind }) => !isValidatingKind(kind))
  const getPlan = createPlanner(listed, undefined)
  const list = once(() => listTarget(target, all, { getPlan, onProgress: options.onProgress }))
  return {
    async verifyEntries(...call) {
      const ports = await getPorts()
      const results = await createEntryVerifier(list, ports)(...call)
      const { maxCountedChecks: maxChecks } = options.platform
      return {
        ...results,
        count: (files, entries, mapped) =>
          countRefreshed(files, { entries, mapped, results, maxChecks }, list, ports),
      }
    },
    audit: async () =>
      auditFleet(all, [target], { ...(await getPorts()), ...(willAudit && { getListing: list }) }),
  }
}

async function openPorts(
  naming: Naming,
  { platform: given, live, ...options }: Options,
): Promise<AuditOptions> {
  const { config } = naming
  const platform = withSecrets(config, given)
  return {
    ...options,
    live: deduplicateCalls(live ?? (await openClients(naming, platform, options.pauses))),
    namedHosts: listNamedHosts(config.registries),
    context: createContextPorts(config, platform),
    now: platform.now ?? Date.now,
  }
}

async function openClients(
  naming: Naming,
  platform: Platform,
  pauses: Options['pauses'],
): Promise<Live> {
  const open = (used: Platform) => openLive(naming.config, used, createKms(used), () => naming)
  if (pauses === undefined) return open(platform)
  const watched = { ...platform, fetch: pauses.watch(getFetch(platform)) }
  return waitOutPauses(await open(watched), pauses)
}

function listNamedHosts({
  allow = [],
  plainHttp,
  credentials,
}: Deployment['config']['registries']): string[] {
  const withLogins = credentials.flatMap((each) =>
    'host' in each ? each.host : ('hosts' in each && each.hosts) || [],
  )
  return [...allow, ...plainHttp, ...withLogins]
}
