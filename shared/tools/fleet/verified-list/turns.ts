import { groupsOf } from '../../grouped.ts'
import { shuffle } from '../../shuffle.ts'
import type { Pauses } from '../audit/pauses.ts'
import { listEntryHosts } from './entry-pod.ts'

/** An entry that waits to be verified. */
export interface Turn {
  name: string
  /** When it expires, epoch milliseconds. Undefined if it is not listed. */
  until: number | undefined
  /** No workload needs it, so it can be revoked but not renewed. */
  isUnused: boolean
}

export interface Task extends Turn {
  run: () => Promise<void>
}

/**
 * The queues that each of eight workers serves. A worker leaves a queue only when that is empty, so
 * slow entries in one queue take no time from another.
 *
 * - `due` has the renewals, the soonest expiry first. It gets half of the workers, because anybody
 *   can fill `unlisted` with unsigned images.
 * - `listed` has every listed entry. It lets a revocation reach any of them, and renews some even
 *   if those at the head of `due` always hang.
 */
const WORKERS = [
  ...Array.from({ length: 4 }, () => ['due', 'listed', 'unlisted'] as const),
  ...Array.from({ length: 3 }, () => ['unlisted', 'listed'] as const),
  ['listed', 'unlisted'] as const,
]

interface TurnPorts {
  signal: AbortSignal
  pauses?: Pick<Pauses, 'isPaused'> | undefined
  /** Gives numbers in [0, 1). */
  random?: () => number
}

/**
 * Verifies entries until all are done or the signal aborts. Wherever the expiry does not decide, the
 * order is random, so that runs that are cut short get to everything without storing a position.
 */
export async function verifyInTurns<T extends Turn>(
  turns: readonly T[],
  verify: (turn: T) => Promise<void>,
  { signal, pauses, random }: TurnPorts,
): Promise<void> {
  // A Pod needs its entry under every hash, so those take their turn together.
  const groups = shuffle(
    groupsOf(turns, ({ name }) => name),
    random,
  ).map((same) => ({
    same,
    isListed: same.some(({ until }) => until !== undefined),
    due: Math.min(...same.flatMap(({ until, isUnused }) => (isUnused ? [] : (until ?? [])))),
  }))
  const listed = groups.filter(({ isListed }) => isListed)
  const queues = {
    due: new Set(listed.filter(({ due }) => Number.isFinite(due)).sort((a, b) => a.due - b.due)),
    listed: new Set(shuffle(listed, random)),
    unlisted: new Set(groups.filter(({ isListed }) => !isListed)),
  }
  // A worker waits for a paused registry only if its queue has nothing from another.
  const hosts = new Map<T, string[]>()
  const choose = (queue: ReadonlySet<(typeof groups)[number]>) => {
    for (const group of queue) {
      const [first] = group.same
      const own = hosts.get(first) ?? listEntryHosts(first)
      hosts.set(first, own)
      if (!own.some((host) => pauses?.isPaused(host))) return group
    }
    return queue.values().next().value
  }
  const work = async (queue: (typeof queues)['due']) => {
    for (let group = choose(queue); group && !signal.aborted; group = choose(queue)) {
      for (const each of Object.values(queues)) each.delete(group)
      await Promise.all(group.same.map(verify))
    }
  }
  await Promise.all(
    WORKERS.map(async (names) => {
      for (const name of names) await work(queues[name])
    }),
  )
}
