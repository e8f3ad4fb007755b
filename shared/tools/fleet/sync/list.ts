import { toAdmissionError } from '../../../errors.ts'
import { getName } from '../../../json/fields.ts'
import { hasNotMarked } from '../../apiserver/verified-list.ts'
import { findVerifiedLists } from '../../webhook/verified-list/cluster.ts'
import { VERIFIED_BINDING, VERIFIED_ROLE } from '../../webhook/verified-list/names.ts'
import { EMPTY_MAP } from '../digest-map/refresh.ts'
import { openMap } from '../digest-map/store.ts'
import type { Applied, Change } from '../inspect/cluster/applied.ts'
import { getWebhooks } from '../inspect/cluster/objects.ts'
import type { Deployed } from '../inspect/functions/compare.ts'
import { chooseToken } from '../inspect/wanted.ts'
import { isOwn } from '../role-store.ts'
import { asksFor, listVerifiedListConditions } from '../verified-list/conditions.ts'
import { confirmAnswer } from '../verified-list/confirm.ts'
import { isUsable, listHashes } from '../verified-list/hashes.ts'
import { type RefreshOptions, refreshList } from '../verified-list/refresh.ts'
import type { ListResult } from '../verified-list/result.ts'
import { CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES } from '../verified-list/role.ts'
import { openList, THE_ROLE } from '../verified-list/store.ts'
import type { ClusterRun, Findings, SyncResult, SyncRun } from './types.ts'

// These are the steps of a sync and a removal that change the verified list.

/**
 * The binding goes first, so that it cannot grant a role that somebody else creates under the same
 * name.
 */
const LIST_OBJECTS = [
  { kind: 'ClusterRoleBinding', collection: CLUSTER_ROLE_BINDINGS, name: VERIFIED_BINDING },
  { kind: 'ClusterRole', collection: CLUSTER_ROLES, name: VERIFIED_ROLE },
]

/** Refreshes the verified list, if the cluster has one and the caller has passed a `refresher`. */
export async function refresh(
  run: SyncRun,
  mode: NonNullable<RefreshOptions['mode']>,
  applied?: Applied,
  ofSync: Pick<RefreshOptions, 'isSynced' | 'willSync'> = {},
): Promise<Findings> {
  const { cluster, refresher, savedTokens = [], mask } = run
  if (cluster.replacements === undefined || refresher === undefined) return {}
  const known = [run.token, applied?.listed?.token, ...savedTokens.map(({ token }) => token)]
  const token = chooseToken(
    run,
    known.filter((each) => each !== undefined),
  )?.token
  if (token !== undefined) mask.add(token)
  const caBundle = run.caBundle ?? applied?.caBundle
  const isAsked = applied && ((hash: string) => asksFor(applied.own, hash))
  const options = { ...run, ...refresher, ...ofSync, token, caBundle, mode, isAsked }
  return { replacements: await refreshList(options) }
}

/**
 * Refreshes before the webhooks are written, if they will look up entries under a new hash. Any
 * other change of the webhooks may be urgent, so it does not wait for images to be verified.
 */
export async function prepareList(
  run: SyncRun,
  applied: Applied,
  reports: readonly Deployed[],
): Promise<Findings> {
  const { cluster, refresher } = run
  if (!cluster.replacements?.tags) await emptyMap(run, applied)
  if (cluster.replacements === undefined)
    return listVerifiedListConditions(applied.own).length > 0
      ? { warnings: await emptyList(run) }
      : {}
  if (refresher === undefined) return {}
  const { refusal } = confirmAnswer(
    { reports: [...reports], problems: [] },
    { ...run, ...refresher },
  )
  const hashes = listHashes(await findVerifiedLists(run))
  const isNew = hashes.some((hash) => !asksFor(applied.own, hash))
  return isNew && refusal === undefined ? refresh(run, 'apply', applied, { willSync: true }) : {}
}

/**
 * Removes the older hashes that `prepareList` has kept for the webhooks that are now replaced, and
 * the role's record that a sync is needed.
 */
export async function dropOlderHashes(
  run: SyncRun,
  prepared: ListResult | undefined,
): Promise<Findings> {
  if (run.refresher === undefined || prepared?.functions !== 'current') return {}
  const files = await findVerifiedLists(run)
  const own = listHashes(files)
  const store = openList({ ...run, ...run.refresher })
  // The older entries admit nothing that the new ones do not, so a failure is ignored, and the next
  // sync removes them.
  const left = await store
    .update((current) => ({
      ...current,
      entries: current.entries.filter(({ hash }) => own.includes(hash) || !isUsable(hash, files)),
      unsynced: undefined,
    }))
    .catch(() => undefined)
  if (left === undefined || !store.hasWritten) return {}
  const dropped = Math.max(0, (prepared.entries ?? 0) - left.entries.length)
  const removed = (prepared.removed ?? 0) + dropped
  return { replacements: { ...prepared, entries: left.entries.length, removed } }
}

/** Refreshes after the webhooks were written or failed, unless `prepareList` has done so. */
export async function finishList(
  run: SyncRun,
  applied: Applied,
  prepared: ListResult | undefined,
  isSynced: boolean,
): Promise<Findings> {
  const { mode = 'apply', signal } = run
  // If the functions seemed down, the refresh is repeated, because the old webhooks may have been
  // the cause.
  const isDone = prepared && prepared.functions !== 'down'
  if (isDone || signal.aborted) return {}
  return refresh(run, mode === 'apply' ? mode : 'check', applied, { isSynced })
}

/**
 * Empties the verified list once `replacements` is removed from the config. Nothing revokes its
 * entries any more, and they would be valid again if `replacements` came back.
 */
async function emptyList(run: SyncRun): Promise<string[]> {
  const store = openList({ ...run, now: () => 0 })
  try {
    await store.update((current) => ({ ...current, entries: [] }))
    return [
      `clusters[].replacements is not set, so ${THE_ROLE} was emptied: to delete it, ${DELETE}`,
    ]
  } catch {
    if (store.known === null) return []
    return [`clusters[].replacements is not set, and ${THE_ROLE} was not emptied: ${DELETE}`]
  }
}

/**
 * Empties the digest map once `replacements.tags` is turned off, if the webhooks show that it was on.
 * A failure is ignored, because the sync tells how to delete the map in any case.
 */
async function emptyMap(run: SyncRun, { own }: Applied): Promise<void> {
  if (!own.flatMap(getWebhooks).some(hasNotMarked)) return
  await openMap(run)
    .update(() => EMPTY_MAP)
    .catch(() => undefined)
}

const DELETE = `run \`kubectl delete clusterrolebinding/${VERIFIED_BINDING} clusterrole/${VERIFIED_ROLE}\` in that cluster`

type Deletions = Pick<SyncResult, 'changes' | 'warnings'>

/** The deletions of the role and its binding, unless they are another deployment's. */
export async function planListRemoval(run: ClusterRun, { all, own }: Applied): Promise<Deletions> {
  const { client, cluster } = run
  if (listVerifiedListConditions(all).length > listVerifiedListConditions(own).length)
    return { changes: [], warnings: [] }
  const changes: Change[] = []
  try {
    for (const { kind, collection, name } of LIST_OBJECTS) {
      const stored = await client.get(collection, name, { metadataOnly: true })
      if (stored === undefined || getName(stored) !== name || !isOwn(stored, cluster)) continue
      changes.push({ action: 'delete', kind, name, before: { kind, metadata: { name } } })
    }
  } catch (thrown) {
    // Without `replacements`, the login is not expected to have a right on these objects.
    if (cluster.replacements !== undefined) return { changes, warnings: [describeKept(thrown)] }
  }
  return { changes, warnings: [] }
}

/**
 * Returns the deletions that were made. An object that stays has no effect without the webhooks.
 */
export async function removeList(run: ClusterRun, changes: readonly Change[]): Promise<Deletions> {
  const done: Change[] = []
  try {
    for (const { kind, collection, name } of LIST_OBJECTS) {
      const change = changes.find((each) => each.kind === kind)
      if (change === undefined) continue
      await run.client.delete(collection, name)
      done.push(change)
    }
  } catch (thrown) {
    return { changes: done, warnings: [describeKept(thrown)] }
  }
  return { changes: done, warnings: [] }
}

function describeKept(thrown: unknown): string {
  const { message } = toAdmissionError(thrown, 'deleting the verified list')
  return `the verified list was not deleted (${message}): ${DELETE}`
}
