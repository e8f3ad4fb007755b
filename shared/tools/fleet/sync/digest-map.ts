import type { KubeClient } from '../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../errors.ts'
import { hasNotMarked } from '../../apiserver/verified-list.ts'
import { DIGEST_MAP } from '../../webhook/digest-map/format.ts'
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
import { listVerifiedListConditions } from '../verified-list/conditions.ts'
import { record } from './run.ts'
import type { Run, SyncResult } from './types.ts'

// These are the steps of a sync and a removal that concern the objects of the digest map.

/**
 * Fails the result of a cluster that is too old for `replacements.tags`. It comes after the writes,
 * because the webhooks and the list protect such a cluster all the same.
 */
export async function refuseUnsupportedMap(
  { client, cluster }: Run,
  result: SyncResult,
  status: SyncResult['status'],
): Promise<SyncResult['status']> {
  if (status === 'paused' || result.error !== undefined) return status
  const problem = await checkMapSupport(client, cluster)
  if (problem === undefined) return status
  record(result, { error: formatProblem(problem) })
  return 'failed'
}

/** Names the command that deletes the map, in the sync that takes its twins away. */
export async function warnOfLeftMap({ client, cluster }: Run, { own }: Applied): Promise<string[]> {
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

type Deletions = Pick<SyncResult, 'changes' | 'warnings'>

/** The deletions of the map's objects, unless the verified list is another deployment's. */
export async function planMapRemoval(run: Run, { all, own }: Applied): Promise<Deletions> {
  if (listVerifiedListConditions(all).length > listVerifiedListConditions(own).length)
    return { changes: [], warnings: [] }
  try {
    const changes = (await listMapObjects(run.client, run.cluster)).map(
      ({ kind, metadata }): Change => ({
        action: 'delete',
        kind,
        name: metadata.name,
        before: { kind, metadata },
      }),
    )
    return { changes, warnings: [] }
  } catch (thrown) {
    return { changes: [], warnings: [describeKept(thrown, await guessKinds(run.client))] }
  }
}

/** Returns the deletions that were made. They need an administrator, since no login of ours has that right. */
export async function removeMap({ client }: Run, changes: readonly Change[]): Promise<Deletions> {
  const kinds = changes.map(({ kind }) => kind)
  for (const [at, kind] of kinds.entries())
    try {
      await client.delete(getCollection(kind), DIGEST_MAP)
    } catch (thrown) {
      return { changes: changes.slice(0, at), warnings: [describeKept(thrown, kinds.slice(at))] }
    }
  return { changes: [...changes], warnings: [] }
}

/** The kinds that the cluster may have, for a login that cannot read the objects. */
function guessKinds(client: KubeClient): Promise<readonly string[]> {
  return listMapKinds(client).catch(() => MAP_KINDS)
}

function describeKept(thrown: unknown, kinds: readonly string[]): string {
  const { message } = toAdmissionError(thrown, 'deleting the digest map')
  return `the digest map was not deleted (${message}): ${adviseDeletion(kinds)}`
}

function adviseDeletion(kinds: readonly string[]): string {
  return `run \`${formatMapDeletion(kinds)}\` in that cluster, as an administrator`
}
