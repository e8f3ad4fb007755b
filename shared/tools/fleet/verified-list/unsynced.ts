import type { ClusterConfig } from '../../../deployment/config.ts'
import { findAskedHash } from '../../webhook/verified-list/read.ts'
import { readApplied } from '../inspect/cluster/applied.ts'
import { isStaticCluster } from '../inspect/static-webhooks.ts'
import { listVerifiedListConditions } from './conditions.ts'
import { type Confirmation, type ConfirmOptions, describeRunning, parseRunning } from './confirm.ts'
import { isHashCompatible, isUsable, type Lists } from './hashes.ts'
import type { Entry, StoredList } from './role.ts'

// After a deployment, the cluster's webhooks may look up hashes that the role no longer has, or
// lack the lookup of a new policy. Only the first refresh sees the hashes change, so the role
// remembers it until the webhooks are known to have followed.

interface Refreshed {
  stored: StoredList
  /** The entries after this refresh. */
  entries: readonly Entry[]
  functions: Confirmation
}

/** Returns the new value of `StoredList.unsynced`. It never throws. */
export async function findUnsynced(
  run: ConfirmOptions & { isSynced?: boolean | undefined },
  files: Lists,
  refreshed: Refreshed,
): Promise<string | undefined> {
  const { stored, functions } = refreshed
  if (functions.refusal !== undefined) return stored.unsynced
  const running = describeRunning(run)
  const since = stored.unsynced ?? findChange(files, refreshed, running)
  if (since === undefined || run.isSynced || isStaticCluster(run.cluster)) return undefined
  // A URL shows which policies its webhook was generated from, but not which settings.
  const hasSameSettings = parseRunning(since).settings === parseRunning(running).settings
  if (functions.hasCurrentUrls && hasSameSettings) return undefined
  return (await haveWebhooksFollowed(run, files)) ? undefined : since
}

/** If the files need other hashes than the role had, returns what its hashes were made for. */
function findChange(files: Lists, { stored, entries }: Refreshed, running: string) {
  if (stored.running === '') return undefined
  const [before, after] = [listStoredHashes(stored.entries), listStoredHashes(entries)]
  const hasLost = !before.every((hash) => isUsable(hash, files))
  const hasNew = [...files.lists, ...files.passing].some(
    (list) => after.includes(list.hash) && !before.some((hash) => isHashCompatible(hash, list)),
  )
  const { policySet } = parseRunning(running)
  // A key such as `forceIgnore` regroups the policies, and neither the functions nor a URL show it.
  if (stored.running === running)
    return hasLost && hasNew ? `policySet=${policySet} settings=other` : undefined
  // The same policies may get their first entries under a hash that the webhooks already look up.
  const hasSamePolicies = parseRunning(stored.running).policySet === policySet && before.length > 0
  return hasLost || (hasNew && !hasSamePolicies) ? stored.running : undefined
}

function listStoredHashes(entries: readonly Entry[]): string[] {
  return [...new Set(entries.map(({ hash }) => hash))]
}

/** False too if the webhooks cannot be read, as with the login of a scheduled refresh. */
async function haveWebhooksFollowed(run: ConfirmOptions, files: Lists): Promise<boolean> {
  const applied = await readApplied(run, run.client).catch(() => undefined)
  if (applied === undefined) return false
  const asked = listVerifiedListConditions(applied.own).flatMap((each) => findAskedHash(each) ?? [])
  return (
    asked.every((hash) => isUsable(hash, files)) &&
    [...files.lists, ...files.passing].every((list) =>
      asked.some((hash) => isHashCompatible(hash, list)),
    )
  )
}

export function describeUnsynced({ name }: ClusterConfig): string {
  const sync = `countersign sync --cluster ${name}`
  return `the deployed policies need other webhooks, and until the cluster has them, listed Pods may need the functions or miss a new policy: run \`${sync}\`, or generate and apply the webhooks again if they come from Git. If this warning stays, run \`${sync} --refresh-only\` once as an administrator, who may read the webhooks`
}
