import { objectAt } from '../../../json/fields.ts'
import { groupsOf } from '../../grouped.ts'
import type { VerifiedLists } from '../../webhook/verified-list/cluster.ts'
import { listNames } from '../../webhook/verified-list/filter/apply.ts'
import { narrowFilter } from '../../webhook/verified-list/filter/plan.ts'
import { hasSignersOf, haveSamePolicies, isWithin } from '../../webhook/verified-list/list-hash.ts'
import type { ImageList, VerifiedList } from '../../webhook/verified-list/lists.ts'
import { readEntryPod } from './entry-pod.ts'
import { type Entry, getEntryKey } from './role.ts'

// Entries are stored under a hash of a webhook's policies and exceptions. Between a deployment and
// the next sync, the cluster's webhooks still look up the old hashes. These functions decide which
// old hashes a refresh may keep, and copy their entries to the new hashes.

export type Lists = Pick<VerifiedLists, 'lists' | 'passing'>

/**
 * How many older hashes of one list a refresh renews if it does not know the webhooks. Each has its
 * own copy of the entries.
 */
const MAX_OLDER_HASHES = 3

export function listHashes({ lists, passing }: Lists): string[] {
  return [...lists, ...passing].map(({ hash }) => hash)
}

/** True if this hash is compatible with one of the lists that the project's files describe. */
export function isUsable(hash: string, { lists, passing }: Lists): boolean {
  return [...lists, ...passing].some((list) => isHashCompatible(hash, list))
}

/**
 * True if a webhook that looks up this hash skips no request that the list's own webhook would not
 * skip.
 */
export function isHashCompatible(hash: string, list: VerifiedList & Partial<ImageList>): boolean {
  // The widest hash grows with the policies, so the usual case comes first.
  return hash === list.hash || isWithin(hash, list.widestHash ?? list.hash)
}

/**
 * Appends a copy of each list for the older, compatible hashes in `stored`, so that their entries
 * are renewed too.
 */
export async function addOlderLists(files: Lists, stored: readonly string[]): Promise<Lists> {
  // A longer hash has more exceptions, and so is the newer one.
  const newestFirst = stored.toSorted((a, b) => b.length - a.length)
  const own = listHashes(files)
  const findOlder = (list: VerifiedList) =>
    newestFirst
      .filter((hash) => !own.includes(hash) && isHashCompatible(hash, list))
      .slice(0, MAX_OLDER_HASHES)
  const older = groupsOf(files.lists, ({ hash }) => hash).flatMap(([list]) =>
    findOlder(list).map(async (hash) => ({
      ...list,
      hash,
      filter: await narrowFilter(list, hash),
      // Its entries would outlive a signer that its hash does not cover.
      signers: hasSignersOf(hash, list.hash) ? list.signers : [],
    })),
  )
  const passing = files.passing.flatMap((list) =>
    findOlder(list).map((hash) => ({ ...list, hash })),
  )
  return {
    lists: [...files.lists, ...(await Promise.all(older))],
    passing: [...files.passing, ...passing],
  }
}

/**
 * Copies the stored entries of the same policies to each list's current hash, without extending
 * their validity. An entry's images have passed without exceptions, so they need not be verified
 * again. This keeps the verified list working when an exception is deployed during an outage.
 * An entry is not copied if it may rest on a signer or an exception that was deleted or changed.
 */
export function carryOver(
  stored: readonly Entry[],
  lists: readonly ImageList[],
  now: number,
): Entry[] {
  const copies = lists.flatMap((list) =>
    stored
      .filter(({ hash }) => hash !== list.hash && hasSignersOf(list.hash, hash))
      .filter(({ hash, isExempt }) => !isExempt || isWithin(hash, list.hash))
      .filter(({ hash }) => haveSamePolicies(hash, list.hash))
      .flatMap((entry) => copyEntry(entry, list, now)),
  )
  return keepLongest([...stored, ...copies])
}

/** The entries under which `list` looks up the images of this one. They expire with it. */
export function copyEntry(entry: Entry, list: ImageList, now: number): Entry[] {
  const pod = readEntryPod(entry.name)
  if (pod === undefined) return []
  const span = { from: now, until: entry.until }
  const names = listNames(list, pod.namespace, objectAt(pod.object, 'spec'), span)
  return names.map((name) => ({ ...entry, hash: list.hash, name }))
}

/** Of the entries with the same hash and name, keeps the one that expires last. */
export function keepLongest(entries: readonly Entry[]): Entry[] {
  const longestFirst = entries.toSorted((a, b) => b.until - a.until)
  return groupsOf(longestFirst, getEntryKey).map(([first]) => first)
}
