import { utf8 } from '../../../bytes.ts'
import { compareTexts } from '../../../policy/types.ts'
import { type Entry, formatRule, getEntryKey, getRuleKey } from './role.ts'
import type { EntryResults } from './verdicts.ts'

// These functions compute the entries of the verified list from the results of a refresh.

/**
 * The largest size of the role's rules as JSON, in bytes. etcd refuses an object past 1.5 MB, and
 * every write costs the API server CPU.
 */
export const MAX_LIST_BYTES = 1_000_000

export interface Update {
  results: EntryResults
  /** The hashes that `results` covers. Entries under other hashes are left as they are. */
  hashes: readonly string[]
  /** How long a verified entry is valid. If this is undefined, nothing is added or renewed. */
  validity: Pick<Entry, 'from' | 'until'> | undefined
}

/** The entries after a refresh, and those that have passed and do not fit. */
export function updateEntries(
  stored: readonly Entry[],
  { results, hashes, validity }: Update,
): { entries: Entry[]; leftOut: Entry[] } {
  const seen = new Set(results.entries.map(getEntryKey))
  const isGone = (entry: Entry) =>
    results.isComplete && hashes.includes(entry.hash) && !seen.has(getEntryKey(entry))
  const kept = dropRejected(stored, results).filter((entry) => !isGone(entry))
  if (validity === undefined) return { entries: kept, leftOut: [] }
  const passed = new Map(
    results.entries
      .filter(({ verdict }) => verdict.status === 'pass')
      .map(({ hash, name }) => [getEntryKey({ hash, name }), { hash, name, ...validity }]),
  )
  const listed = new Set(kept.map(getEntryKey))
  // Existing entries come first, so that a new workload never pushes another out of a full list.
  return fitEntries([
    ...kept.map((entry) => passed.get(getEntryKey(entry)) ?? entry).sort(compareEntries),
    ...[...passed.values()].filter((each) => !listed.has(getEntryKey(each))).sort(compareEntries),
  ])
}

export function dropRejected(stored: readonly Entry[], { entries }: EntryResults): Entry[] {
  const rejected = new Set(
    entries.filter(({ verdict }) => verdict.status === 'rejected').map(getEntryKey),
  )
  return stored.filter((entry) => !rejected.has(getEntryKey(entry)))
}

/** Sorts by name first, because a Pod needs its entry under every hash. */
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
