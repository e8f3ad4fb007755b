import { counted } from '../../../numbers.ts'
import { groupsOf } from '../../grouped.ts'
import type { FunctionsState } from '../inspect/functions/through-cluster.ts'
import { type Entry, getEntryKey } from './role.ts'
import type { EntryResult, EntryResults } from './verdicts.ts'

/**
 * How many entries are named for each cause, before the message refers to a command for the rest.
 */
const MAX_NAMED = 10

/** An entry as it is reported: its workloads, and what happened to it. */
export interface NamedEntry {
  name: string
  /** Each workload is written as `namespace/Kind/name`. */
  workloads: readonly string[]
  message?: string
}

/** What a refresh did to the entries, or would do in a dry run. */
export interface ListChanges {
  added: number
  renewed: number
  removed: number
  /** The entries that were removed because they no longer pass. */
  revoked: NamedEntry[]
  /** The entries that could not be verified, because a registry or a key could not be used. */
  unverified: NamedEntry[]
  /** The entries that passed, but do not fit into the verified list. */
  leftOut: NamedEntry[]
}

export interface RefreshProblem {
  /** An `excusable` problem is only a warning if `isOptional` is set, and otherwise an error. */
  level: 'warning' | 'excusable' | 'error'
  message: string
}

/** The result of refreshing a cluster's verified list. */
export interface ListResult extends Partial<ListChanges> {
  /**
   * `partial`: the list was renewed, except for the entries in `unverified` and `leftOut`, or it
   * `needsSync`, or the digest map is full or was not written. `failed`: there are `errors`, although
   * some entries may have been renewed. `skipped`: the list was not renewed, and that is not an error
   * for this run.
   */
  status: 'refreshed' | 'partial' | 'failed' | 'skipped'
  written: boolean
  /** The number of entries. It is absent if the verified list could not be read. */
  entries?: number
  /** When the first entry expires, RFC 3339. Absent if there is none. */
  until?: string
  /** The number of tags in the digest map, each once for each owner. Absent if no map was read. */
  mappedTags?: number
  /** Whether the role's binding is there. Absent if that is not known. */
  isBound?: boolean
  /** The deployed policies need other webhooks than the cluster is known to have. */
  needsSync?: true
  functions?: FunctionsState
  warnings: string[]
  errors: string[]
}

export function listChanges(
  before: readonly Entry[],
  after: readonly Entry[],
  { results, leftOut }: { results: EntryResults; leftOut: readonly Entry[] },
): ListChanges {
  const ends = new Map(before.map((entry) => [getEntryKey(entry), entry.until]))
  const now = new Set(after.map(getEntryKey))
  const unfit = new Set(leftOut.map(getEntryKey))
  const select = (matches: (entry: EntryResult, key: string) => boolean) =>
    groupsOf(
      results.entries.filter((entry) => matches(entry, getEntryKey(entry))),
      ({ name }) => name,
    ).map(([first]) => nameEntry(first))
  return {
    added: after.filter((entry) => !ends.has(getEntryKey(entry))).length,
    renewed: after.filter((entry) => entry.until > (ends.get(getEntryKey(entry)) ?? entry.until))
      .length,
    removed: before.filter((entry) => !now.has(getEntryKey(entry))).length,
    revoked: select(
      (entry, key) => entry.verdict.status === 'rejected' && !isUnverified(entry) && ends.has(key),
    ),
    unverified: select(isUnverified),
    leftOut: select((_, key) => unfit.has(key)),
  }
}

export function isUnverified({ verdict }: EntryResult): boolean {
  return verdict.status !== 'pass' && (verdict.status === 'unavailable' || !!verdict.lacksAccess)
}

function nameEntry({ name, workloads, verdict }: EntryResult): NamedEntry {
  if (verdict.status === 'pass') return { name, workloads }
  const { policy, message } = verdict
  return { name, workloads, message: policy ? `policy ${policy}: ${message}` : message }
}

/**
 * Returns a text such as `3 entries, valid until 2026-12-29T09:00:00Z (1 added)`, or undefined if
 * the verified list was not read.
 */
export function describeList(result: ListResult): string | undefined {
  const { entries, until } = result
  if (entries === undefined) return undefined
  const changes = (['added', 'renewed', 'removed'] as const)
    .filter((verb) => result[verb])
    .map((verb) => `${result[verb]} ${verb}`)
  return [
    counted(entries, 'entry', 'entries'),
    until === undefined ? '' : `, valid until ${until}`,
    changes.length === 0 ? '' : ` (${changes.join(', ')})`,
  ].join('')
}

const LIST_ALL = '`countersign sync --refresh-only --dry-run -o json` names'
const LIST_FAILING = 'you can find with `countersign audit --verbose`'

/**
 * Returns a line for each entry that was revoked, not verified or left out, up to a limit. All
 * revoked entries are named, because no later refresh can list them. A log is the exception,
 * because its records have a size limit.
 */
export function describeEntries(
  { revoked = [], unverified = [], leftOut = [] }: ListResult,
  { isForLog = false } = {},
): string[] {
  const describe = (what: string, entries: readonly NamedEntry[], advice?: string) => {
    const lines = entries.map(({ name, workloads, message }) => {
      const whose = workloads.length === 0 ? `entry "${name}"` : workloads.join(', ')
      return [what, whose, ...(message === undefined ? [] : [message])].join(': ')
    })
    if (advice === undefined || lines.length <= MAX_NAMED) return lines
    const more = `${what}: ${lines.length - MAX_NAMED} more, which ${advice}`
    return [...lines.slice(0, MAX_NAMED), more]
  }
  return [
    ...describe('revoked', revoked, isForLog ? LIST_FAILING : undefined),
    ...describe('not verified', unverified, LIST_ALL),
    ...describe('left out, because the verified list is full', leftOut, LIST_ALL),
  ]
}
