import type { AdmissionError } from '../../../errors.ts'
import { isPinned } from '../../../image/pin.ts'
import { objectAt } from '../../../json/fields.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { grouped, groupsOf } from '../../grouped.ts'
import type { MappedTag } from '../../webhook/digest-map/format.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import { toEntryName } from '../../webhook/verified-list/names.ts'
import type { EvaluationPorts } from '../audit/evaluate-pod.ts'
import type { Candidate, Checks } from '../verified-list/checks.ts'
import { listEntryReferences } from '../verified-list/entry-pod.ts'
import { NOT_REACHED } from '../verified-list/late.ts'
import { isUnverified } from '../verified-list/result.ts'
import type { Task } from '../verified-list/turns.ts'
import type { EntryResult, EntryVerdict } from '../verified-list/verdicts.ts'
import type { SentPod, TagOwner } from './owners.ts'
import { createImageResolver, type ImageResolver, isGone } from './resolve.ts'
import type { Digests, OwnerChoices, PinnedPod } from './types.ts'
import { getOwnerId } from './update.ts'

// These functions find the digests that each owner's tags could get, and have the resulting Pods
// verified. update.ts chooses among them, once it is known which entries the list has.

interface Search {
  owner: TagOwner
  /** The name of its turn, which says what registries it asks. Empty if no Pod can be mapped. */
  name: string
  stored: readonly Pinned[]
  running: readonly Pinned[]
  today: readonly Pinned[]
  /** Why not all of today's digests are known. */
  unresolved: EntryVerdict | undefined
}

interface Pinned extends PinnedPod {
  candidate: Candidate
}

/**
 * Returns a task for each owner, and the function that collects the results afterwards. The tasks
 * wait with the unlisted entries, while the Pods that the stored map gives are renewed in their turn.
 */
export function planChoices(
  owners: readonly TagOwner[],
  mapped: readonly MappedTag[],
  checks: Checks,
  ports: EvaluationPorts,
) {
  const resolve = createImageResolver(ports)
  const byOwner = grouped(mapped, getOwnerId)
  const searches = owners.map((owner): Search => {
    const [name = ''] = owner.pods.flatMap(
      ({ pin }) => toEntryName(owner.namespace, objectAt(pin(new Map()), 'spec')) ?? [],
    )
    const own = byOwner.get(getOwnerId(owner)) ?? []
    const stored = pinPods(owner, new Map(own.map(({ tag, digest }) => [tag, digest])), checks)
    for (const { candidate } of stored) checks.addFormer(candidate)
    const unresolved = name === '' ? undefined : NOT_REACHED
    return { owner, name, stored, running: [], today: [], unresolved }
  })
  const tasks = searches
    .filter(({ name }) => name !== '')
    .map(
      (search): Task => ({
        name: search.name,
        until: undefined,
        isUnused: false,
        run: () => runSearch(search, { checks, resolve, signal: ports.signal }),
      }),
    )
  return { tasks, finish: () => finishSearches(searches, checks) }
}

/** Leaves out the Pods that would keep a tag, and those that cannot be listed. */
function pinPods({ namespace, workload, pods }: TagOwner, all: Digests, checks: Checks): Pinned[] {
  return pods.flatMap(({ tags, pin }: SentPod) => {
    const digests = new Map([...all].filter(([tag]) => tags.has(tag)))
    if (digests.size < tags.size) return []
    const candidate = { namespace, workload, pod: pin(digests) }
    const pinning = [...tags.values()].flat()
    const entries = checks.findEntries(candidate).filter(({ list }) => !list.isTrial)
    const pins = (list: ImageList) => list.policies.some((policy) => pinning.includes(policy))
    if (!entries.some(({ list }) => pins(list))) return []
    // While the functions are down, tags get past the policies that fail open. A digest can end an
    // exception for its tag, and must not be what keeps such a Pod out.
    const isStoppedByDigests = ({ list, name }: (typeof entries)[number]) =>
      allFailOpen(pinning, list) &&
      !allFailOpen(list.policies, list) &&
      checks
        .findEntries({ ...candidate, pod: pin(new Map()) })
        .some(
          (own) =>
            own.list === list && own.name !== name && listEntryReferences(own.name).every(isPinned),
        )
    const needs = entries.map((entry) => ({
      hash: entry.list.hash,
      name: entry.name,
      isRequired: pins(entry.list) || isStoppedByDigests(entry),
    }))
    return { digests, needs, candidate }
  })
}

function allFailOpen(policies: readonly CompiledPolicy[], { closed }: ImageList): boolean {
  return !closed.some((policy) => policies.includes(policy))
}

interface SearchPorts {
  checks: Checks
  resolve: ImageResolver
  signal: AbortSignal
}

/** It makes one call at a time, so that an owner with many Pods takes no more than its turn. */
async function runSearch(search: Search, { checks, resolve, signal }: SearchPorts): Promise<void> {
  const { owner } = search
  const [running, today] = [new Map<string, string>(), new Map<string, string>()]
  let failure: AdmissionError | undefined
  for (const [tag, policies] of new Map(owner.pods.flatMap(({ tags }) => [...tags]))) {
    const found = await resolve(tag, policies)
    if (signal.aborted) return
    const own = owner.running.get(tag)
    if ('error' in found) {
      if (!isGone(found.error)) failure ??= found.error
      if (own?.isReported === false) running.set(tag, own.digest)
      continue
    }
    // A node may report the manifest of its own platform, which a Pod on another node cannot run.
    const mayBePart = own?.isReported && found.isIndex && own.digest !== found.digest
    const reported = mayBePart ? await resolve(`${tag}@${own.digest}`, policies) : undefined
    const isUsable = reported === undefined || ('isIndex' in reported && reported.isIndex)
    running.set(tag, own && isUsable ? own.digest : found.digest)
    today.set(tag, found.digest)
  }
  search.running = pinPods(owner, running, checks)
  search.today = pinPods(owner, today, checks)
  for (const { candidate } of [...search.running, ...search.today]) {
    if (signal.aborted) return
    await checks.verifyNow(candidate)
  }
  search.unresolved = failure && { status: 'unavailable', message: failure.message }
}

function finishSearches(searches: readonly Search[], checks: Checks) {
  const isInDoubt = (pods: readonly Pinned[]) =>
    pods.some(({ candidate }) => checks.listResults(candidate).some(isUnverified))
  const choices = searches.map(({ owner, stored, running, today, unresolved }): OwnerChoices => {
    const isSettled = !unresolved && !owner.isInDoubt && !isInDoubt([...running, ...today])
    // What the map has is still needed while it is not known what should replace it.
    if (!isSettled) for (const { candidate } of stored) checks.add(candidate)
    const { namespace, pods } = owner
    const tags = pods.flatMap((pod) => [...pod.tags.keys()])
    const fallbacks = pods.flatMap((pod) => pod.fallbacks)
    return { namespace, owner: owner.owner, stored, running, today, isSettled, tags, fallbacks }
  })
  // An owner is named only once, so not here if one of its entries could not be verified either.
  const unnamed = searches.flatMap(({ owner, name, stored, running, today, unresolved }) =>
    unresolved && !isInDoubt([...stored, ...running, ...today]) ? { owner, name, unresolved } : [],
  )
  const unresolved = groupsOf(unnamed, ({ name }) => name).map(
    (same): EntryResult => ({
      // No list has this result's entry, whose tags are bare.
      hash: '',
      name: same[0].name,
      workloads: [...new Set(same.map(({ owner }) => owner.workload))],
      verdict: same[0].unresolved,
    }),
  )
  return { choices, unresolved }
}
