import type { UserInfo } from '../../../../admission/types.ts'
import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { toAdmissionError } from '../../../../errors.ts'
import type { JsonObject } from '../../../../json.ts'
import type { VerifiedList } from '../../../webhook/verified-list/lists.ts'
import type { Listing } from '../../audit/listing.ts'
import { reviewGrant } from '../grant.ts'
import { isHashCompatible } from '../hashes.ts'
import { type Entry, getEntryKey, isListBound, type ListClock, readList } from '../role.ts'
import { readAppliedConditions } from './applied-conditions.ts'

/**
 * A CREATE request that skips the webhook, as the project's files describe it, if the verified list
 * has the entry `name`.
 */
export interface Wanted {
  list: VerifiedList
  name: string
  object: JsonObject
  user: UserInfo
}

/**
 * Whether the cluster currently skips the webhook for such a request (`listed`), or why it does
 * not. `unread` means that the list could not be read, and no other obstacle was found.
 * `not-synced` means that the webhook looks up an older hash, which may need other entries.
 */
export type Presence =
  | 'listed'
  | 'unread'
  | 'no-list'
  | 'not-asked'
  | 'not-granted'
  | 'not-synced'
  | 'not-listed'

export interface ListLookup {
  /** Why the verified list could not be read. */
  unread: string | undefined
  find: (wanted: Wanted) => Presence
}

/**
 * Reads the verified list, unless a refresh passes the entries that it will write. If the match
 * conditions of the cluster's webhooks are unknown, they are assumed to be those that the project's
 * files describe.
 */
export async function createListLookup(
  { client, listConditions }: Pick<Listing, 'client' | 'listConditions'>,
  clock: ListClock,
  next?: readonly Entry[],
): Promise<ListLookup> {
  const stored = next ? { entries: [...next] } : await readStored(client, clock)
  const entries = 'entries' in stored ? stored.entries : []
  const keys = new Set(entries.map(getEntryKey))
  const applied =
    listConditions && (await readAppliedConditions(listConditions, entries, clock.now))
  const grant = client && listConditions && (await reviewGrant(client, entries, listConditions))
  const unread = 'unread' in stored ? stored.unread : undefined
  const find = ({ list, name, object, user }: Wanted): Presence => {
    if ('isMissing' in stored) return 'no-list'
    const own = applied?.filter(({ hash }) => isHashCompatible(hash, list))
    if (own?.length === 0) return 'not-asked'
    if (unread !== undefined) return 'unread'
    if (own === undefined)
      return keys.has(getEntryKey({ hash: list.hash, name })) ? 'listed' : 'not-listed'
    if (grant?.status === 'refused' || grant?.status === 'other-reason') return 'not-granted'
    if (own.every(({ skips }) => skips(object, user))) return 'listed'
    return own.every(({ hash }) => hash === list.hash) ? 'not-listed' : 'not-synced'
  }
  return { unread, find }
}

async function readStored(
  client: KubeClient | undefined,
  clock: ListClock,
): Promise<{ entries: Entry[] } | { isMissing: true } | { unread: string }> {
  if (client === undefined) return { unread: 'a dump does not include it' }
  try {
    const list = await readList(client, clock)
    const isBound = list !== undefined && (await isListBound(client))
    if (isBound === undefined) return { unread: 'this login may not get its ClusterRoleBinding' }
    return list && isBound ? { entries: list.entries } : { isMissing: true }
  } catch (thrown) {
    return { unread: toAdmissionError(thrown, 'reading the verified list').message }
  }
}
