import { utf8 } from '../../../bytes.ts'
import { compareTexts } from '../../../policy/types.ts'
import { type Entry, findFirstEnd, formatRule, getEntryKey, getRuleKey, HOUR_MS } from './role.ts'
import type { EntryResult, EntryResults } from './verdicts.ts'

// These functions compute the entries of the verified list from the results of a refresh.

/**
 * The largest size of the role's rules as JSON, in bytes. etcd refuses an object past 1.5 MB, and
 * every write costs the API server CPU.
 */
export const MAX_LIST_BYTES = 1_000_000

export interface Update {
  results: EntryResults
  /**
   * The hashes that the project's files need. If the list is full, entries under other hashes are
   * dropped first.
   */
  hashes: readonly string[]
  /** How long a verified entry is valid. If this is undefined, nothing is added or renewed. */
  validity: Pick<Entry, 'from' | 'until'> | undefined
}

/** The entries after a refresh, and those that have passed and do not fit. */
export function updateEntries(
  stored: readonly Entry[],
  { results, hashes, validity }: Update,
): { entries: Entry[]; leftOut: Entry[] } {
  const kept = dropRejected(stored, results)
  if (validity === undefined) return { entries: kept, leftOut: [] }
  const passed = results.entries
    .filter(({ verdict, isUnused }) => verdict.status === 'pass' && !isUnused)
    .flatMap((result) => toEntry(result, validity) ?? [])
  const wanted = new Map([...kept, ...passed].map((entry) => [getEntryKey(entry), entry]))
  const listed = new Set(kept.map(getEntryKey))
  const unused = new Set(listUnused(results).map(getEntryKey))
  const ofTrials = new Set(results.entries.filter(({ isTrial }) => isTrial).map(getEntryKey))
  const isSpare = (entry: Entry) => [unused, ofTrials].some((keys) => keys.has(getEntryKey(entry)))
  // Existing entries come first, so that a new workload never pushes another out of a full list.
  const rank = (entry: Entry) => {
    if (isSpare(entry)) return 3
    if (!hashes.includes(entry.hash)) return 2
    return listed.has(getEntryKey(entry)) ? 0 : 1
  }
  const { entries, leftOut } = fitEntries(
    [...wanted.values()].sort((a, b) => rank(a) - rank(b) || compareEntries(a, b)),
  )
  return { entries, leftOut: leftOut.filter((entry) => !isSpare(entry)) }
}

/** Undefined if the entry rests on an exception that ends within the current hour. */
function toEntry(
  { hash, name, verdict }: EntryResult,
  validity: Pick<Entry, 'from' | 'until'>,
): Entry | undefined {
  const end = getExemptUntil(verdict)
  if (end === undefined) return { hash, name, ...validity }
  const until = Math.min(validity.until, Math.floor(end / HOUR_MS) * HOUR_MS)
  const { from } = validity
  return until > from + HOUR_MS ? { hash, name, from, until, isExempt: true } : undefined
}

function getExemptUntil(verdict: EntryResult['verdict']): number | undefined {
  return verdict.status === 'pass' ? verdict.exemptUntil : undefined
}

/** Lists the stored entries that certainly no Pod or template needs. They are left to expire. */
export function listUnused({ entries, isComplete }: EntryResults): EntryResult[] {
  return entries.filter(({ isUnused }) => isUnused && isComplete)
}

/**
 * Returns the earliest expiry among the entries that workloads may need, or undefined if no unused
 * entry expires earlier. An entry without a result counts as unused if it expires before
 * `previous`, the value from the last refresh.
 */
export function findNeededUntil(
  entries: readonly Entry[],
  results: EntryResults,
  previous = 0,
): number | undefined {
  const unused = new Set(listUnused(results).map(getEntryKey))
  const used = new Set(results.entries.filter(({ isUnused }) => !isUnused).map(getEntryKey))
  const isNeeded = (entry: Entry) =>
    used.has(getEntryKey(entry)) || (!unused.has(getEntryKey(entry)) && entry.until >= previous)
  const end = findFirstEnd(entries.filter(isNeeded))
  return end === findFirstEnd(entries) ? undefined : end
}

/** An entry that now passes only by an exception goes too, since it would outlive that exception. */
export function dropRejected(stored: readonly Entry[], { entries }: EntryResults): Entry[] {
  const rejected = new Set(
    entries.filter(({ verdict }) => verdict.status === 'rejected').map(getEntryKey),
  )
  const exempt = new Set(entries.filter(({ verdict }) => getExemptUntil(verdict)).map(getEntryKey))
  return stored
    .filter((entry) => !rejected.has(getEntryKey(entry)))
    .filter((entry) => entry.isExempt || !exempt.has(getEntryKey(entry)))
}

/**
 * Sorts by name first. A Pod needs its entry under every hash, so a full list should keep or drop
 * those entries together.
 */
function compareEntries(a: Entry, b: Entry): number {
  return compareTexts(a.name, b.name) || compareTexts(a.hash, b.hash)
}

function fitEntries(wanted: readonly Entry[]): { entries: Entry[]; leftOut: Entry[] } {
  const countBytes = (value: unknown) => utf8(JSON.stringify(value)).length + ','.length
  const rules = new Set<string>()
  const entries: Entry[] = []
  const leftOut: Entry[] = []
  let left = MAX_LIST_BYTES
  for (const entry of wanted) {
    const rule = getRuleKey(entry)
    const bytes = countBytes(entry.name) + (rules.has(rule) ? 0 : countBytes(formatRule(entry, [])))
    if (bytes > left) {
      leftOut.push(entry)
      continue
    }
    left -= bytes
    rules.add(rule)
    entries.push(entry)
  }
  return { entries, leftOut }
}
