import { grouped, groupsOf } from '../../grouped.ts'
import { isFallback, type MappedTag } from '../../webhook/digest-map/format.ts'
import { listEntryReferences } from '../verified-list/entry-pod.ts'
import { type Entry, getEntryKey } from '../verified-list/role.ts'
import type { EntryResults } from '../verified-list/verdicts.ts'
import { addFallbacks } from './fallbacks.ts'
import { fitOwners, type MapContents } from './fit.ts'
import type { OwnerChoices, PinnedPod } from './types.ts'

// These functions compute the digest map from the results of a refresh and the list that it leaves.

export interface MapUpdate {
  results: EntryResults
  /** The entries that the verified list has after the refresh. */
  entries: readonly Entry[]
  /** The hashes that the project's files need. If this is undefined, nothing is added. */
  hashes: readonly string[] | undefined
}

export function getOwnerId({ namespace, owner }: Pick<MappedTag, 'namespace' | 'owner'>): string {
  return `${namespace} ${owner}`
}

export function updateMap(stored: MapContents, update: MapUpdate): MapContents {
  const { results, hashes } = update
  const { choices = [] } = results
  // Workloads can share a key: Jobs whose names end in a date look like those of one CronJob.
  const seen = grouped(choices, getOwnerId)
  const list = readList(update)
  const before = grouped(
    stored.tags.filter((tag) => !isFallback(tag)),
    getOwnerId,
  )
  const keep = (id: string) => keepListed(before.get(id) ?? [], seen.get(id) ?? [], list)
  if (hashes === undefined) {
    const owned = [...before.keys()].flatMap(keep)
    const tags = addFallbacks(owned, { owned, seen: [], stored: stored.tags })
    return { tags, leftOut: stored.leftOut }
  }
  // The key of a StatefulSet or DaemonSet changes with its first and its last Pod of a revision. The
  // old key stays until the new one can be mapped.
  const open = new Set(choices.filter(({ isSettled }) => !isSettled).map(getControllerId))
  const unseen = [...before]
    .filter(([id]) => !seen.has(id))
    .filter(([, [first]]) => !results.isComplete || open.has(getControllerId(first)))
    .map(([id]) => keep(id))
  const chosen = [...seen].map(([id, same]) => {
    const kept = same.every(({ isSettled }) => isSettled) ? [] : keep(id)
    const tags = [...same.flatMap((owner) => choose(owner, list, hashes)), ...kept]
    return groupsOf(tags, ({ tag }) => tag).map(([first]) => first)
  })
  const owners = [...unseen, ...chosen]
  const { tags, leftOut } = fitOwners(owners, (tag) => before.has(getOwnerId(tag)))
  // An owner that did not fit is counted again only if this refresh has got to it.
  const hasSeenAll = results.isComplete && results.whyLate === undefined
  return {
    tags: addFallbacks(tags, { owned: owners.flat(), seen: choices, stored: stored.tags }),
    leftOut: hasSeenAll ? leftOut : Math.max(leftOut, stored.leftOut),
  }
}

/** The same for all revisions of a controller. */
function getControllerId(owner: Pick<MappedTag, 'namespace' | 'owner'>): string {
  return getOwnerId(owner).replace(/\/.*/, '')
}

type List = ReturnType<typeof readList>

function readList({ entries, results }: MapUpdate) {
  const verdicts = new Map(results.entries.map((each) => [getEntryKey(each), each.verdict.status]))
  const kept = entries.filter((entry) => verdicts.get(getEntryKey(entry)) !== 'rejected')
  const images = kept.flatMap(({ name }) => {
    const [namespace] = name.split(' ')
    return listEntryReferences(name).map((image) => `${namespace} ${image}`)
  })
  return { verdicts, keys: new Set(kept.map(getEntryKey)), images: new Set(images) }
}

/**
 * Takes the digests under which most of the owner's Pods are listed. New digests must have passed in
 * this refresh. The stored ones come before today's, so that an outage changes nothing.
 */
function choose(owner: OwnerChoices, list: List, hashes: readonly string[]): MappedTag[] {
  const toTags = (digests: Iterable<[string, string]>) =>
    [...digests].map(([tag, digest]) => ({
      namespace: owner.namespace,
      owner: owner.owner,
      tag,
      digest,
    }))
  const rate = (pods: readonly PinnedPod[], isNew: boolean) => {
    const isMet = (need: PinnedPod['needs'][number]) =>
      list.keys.has(getEntryKey(need)) &&
      (!isNew || list.verdicts.get(getEntryKey(need)) === 'pass')
    const listed = pods
      .map((pod) => ({ ...pod, needs: pod.needs.filter(({ hash }) => hashes.includes(hash)) }))
      .filter(({ needs }) => needs.every((need) => !need.isRequired || isMet(need)))
    return { listed, score: listed.flatMap(({ needs }) => needs.filter(isMet)).length }
  }
  const { listed } = [
    rate(owner.running, true),
    rate(owner.isSettled ? [] : owner.stored, false),
    rate(owner.today, true),
  ].reduce((best, each) => (each.score > best.score ? each : best))
  return toTags(new Map(listed.flatMap(({ digests }) => [...digests])))
}

/**
 * Keeps the tags of an owner's Pods whose mapped images are all still in an entry, under any hash.
 * The tags of which no Pod is known count as those of one Pod.
 */
function keepListed(tags: MappedTag[], seen: readonly OwnerChoices[], list: List): MappedTag[] {
  const byTag = grouped(tags, ({ tag }) => tag)
  const pods = seen.flatMap(({ stored }) => stored)
  const known = pods.map(({ digests, needs }) => ({
    own: [...digests.keys()].flatMap((tag) => byTag.get(tag) ?? []),
    isRejected: needs.some(
      (need) => need.isRequired && list.verdicts.get(getEntryKey(need)) === 'rejected',
    ),
  }))
  const placed = new Set(known.flatMap(({ own }) => own))
  const isNamed = ({ namespace, tag, digest }: MappedTag) =>
    list.images.has(`${namespace} ${tag}@${digest}`)
  const kept = [...known, { own: tags.filter((tag) => !placed.has(tag)), isRejected: false }]
    .filter(({ own, isRejected }) => !isRejected && own.every(isNamed))
    .flatMap(({ own }) => own)
  return [...new Set(kept)]
}
