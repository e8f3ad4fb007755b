import { isForbidden, type KubeClient } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { hasNotMarked } from '../../apiserver/verified-list.ts'
import { DIGEST_MAP } from '../../webhook/digest-map/format.ts'
import { EMPTY_MAP } from '../digest-map/refresh.ts'
import { openMap } from '../digest-map/store.ts'
import type { Applied, Change } from '../inspect/cluster/applied.ts'
import {
  checkMapSupport,
  listMapKinds,
  listMapObjects,
  readMapObjects,
} from '../inspect/cluster/digest-map.ts'
import { getWebhooks } from '../inspect/cluster/objects.ts'
import { formatProblem } from '../inspect/problems.ts'
import { getCollection } from '../rbac/apply.ts'
import { formatMapDeletion, MAP_KINDS } from '../rbac/digest-map.ts'
import { NoRightError } from '../role-store.ts'
import { listVerifiedListConditions } from '../verified-list/conditions.ts'
import type { Progress } from './run.ts'
import type { ClusterRun, SyncResult } from './types.ts'

// These are the steps of a sync and a removal that concern the objects of the digest map.

/**
 * Fails the result of a cluster that is too old for `replacements.tags`. It comes after the writes,
 * because the webhooks and the list protect such a cluster all the same.
 */
export async function refuseUnsupportedMap(
  { client, cluster }: ClusterRun,
  progress: Progress,
  status: SyncResult['status'],
): Promise<SyncResult['status']> {
  if (status === 'paused' || progress.result.error !== undefined) return status
  const problem = await checkMapSupport(client, cluster)
  if (problem === undefined) return status
  progress.add({ error: formatProblem(problem) })
  return 'failed'
}

/** Names the command that deletes the map, in the sync that takes its twins away. */
export async function warnOfLeftMap(
  { client, cluster }: ClusterRun,
  { own }: Applied,
): Promise<string[]> {
  if (cluster.replacements?.tags || !own.flatMap(getWebhooks).some(hasNotMarked)) return []
  const kinds = await readMapObjects(client, cluster).then(
    (objects) => objects.map(({ kind }) => kind),
    () => guessKinds(client),
  )
  if (kinds.length === 0) return []
  return [
    `replacements.tags is not set, so the digest map is no longer refreshed: to delete it, ${adviseDeletion(kinds)}`,
  ]
}

/** The objects of the map that stay in the cluster, and why. */
interface Kept {
  kinds: readonly string[]
  thrown: unknown
}

interface MapRemoval {
  changes: Change[]
  /** Present if the cluster may have a map, and the login cannot tell. */
  unread?: Kept
}

/** The deletions of the map's objects, unless the verified list is another deployment's. */
export async function planMapRemoval(run: ClusterRun, { all, own }: Applied): Promise<MapRemoval> {
  const { client, cluster } = run
  if (listVerifiedListConditions(all).length > listVerifiedListConditions(own).length)
    return { changes: [] }
  // The key may have left the config before the webhooks were synced.
  const read = own.flatMap(getWebhooks).some(hasNotMarked) ? readMapObjects : listMapObjects
  try {
    const changes = (await read(client, cluster)).map(
      ({ kind, metadata }): Change => ({
        action: 'delete',
        kind,
        name: metadata.name,
        before: { kind, metadata },
      }),
    )
    return { changes }
  } catch (thrown) {
    return { changes: [], unread: { kinds: await guessKinds(client), thrown } }
  }
}

type Ending = Pick<SyncResult, 'changes' | 'warnings' | 'error'>

/**
 * Returns the deletions that were made. They need an administrator, since no login of ours has that
 * right. Any other login empties the map: without webhooks, nothing answers the policy's mark, so
 * it would give every new Pod the digest of the last refresh for ever.
 */
export async function removeMap(run: ClusterRun, { changes, unread }: MapRemoval): Promise<Ending> {
  if (unread) return { changes: [], ...(await emptyKeptMap(run, unread)) }
  const kinds = changes.map(({ kind }) => kind)
  for (const [at, kind] of kinds.entries())
    try {
      await run.client.delete(getCollection(kind), DIGEST_MAP)
    } catch (thrown) {
      const kept = { kinds: kinds.slice(at), thrown }
      return { changes: changes.slice(0, at), ...(await emptyKeptMap(run, kept)) }
    }
  return { changes, warnings: [] }
}

async function emptyKeptMap(run: ClusterRun, kept: Kept): Promise<Omit<Ending, 'changes'>> {
  // The map changes no Pod once one of its three objects is gone.
  if (kept.kinds.length < MAP_KINDS.length) return { warnings: [describeKeptMap(kept)] }
  const store = openMap(run)
  try {
    await store.update(() => EMPTY_MAP)
    const warning = describeKeptMap(kept, 'is empty, but was not deleted')
    return { warnings: [`${warning}, and stop any scheduled refresh, which could fill it again`] }
  } catch (thrown) {
    if (store.known === null) return { warnings: [describeKeptMap(kept)] }
    const isRefused = isForbidden(thrown) || thrown instanceof NoRightError
    const { message } = toAdmissionError(thrown, 'emptying the digest map')
    const why = isRefused ? 'this login may not update it' : message
    const error = `the webhooks are gone, but the digest map was neither deleted nor emptied (${why}), so new Pods still get the digests of its last refresh, even if their tags have moved: ${adviseDeletion(kept.kinds)}`
    return { warnings: [], error }
  }
}

export function describeKeptMap({ kinds, thrown }: Kept, state = 'was not deleted'): string {
  const { message } = toAdmissionError(thrown, 'deleting the digest map')
  return `the digest map ${state} (${message}): ${adviseDeletion(kinds)}`
}

/** The kinds that the cluster may have, for a login that cannot read the objects. */
function guessKinds(client: KubeClient): Promise<readonly string[]> {
  return listMapKinds(client).catch(() => MAP_KINDS)
}

function adviseDeletion(kinds: readonly string[]): string {
  return `run \`${formatMapDeletion(kinds)}\` in that cluster, as an administrator`
}
