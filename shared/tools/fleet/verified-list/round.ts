import { toAdmissionError } from '../../../errors.ts'
import type { MappedTag } from '../../webhook/digest-map/format.ts'
import { CURRENT_NAME } from '../../webhook/verified-list/names.ts'
import type { MapUpdate } from '../digest-map/update.ts'
import { carryPastSigners } from './added-signers.ts'
import { type Confirmation, type ConfirmOptions, confirmFiles, describeRunning } from './confirm.ts'
import { addOlderLists, carryOver, type Lists, listHashes } from './hashes.ts'
import { formatForecast } from './recorded-forecast.ts'
import { type Entry, getEntryKey, getValidity, type StoredList } from './role.ts'
import { readClock, type StoreOfList } from './store.ts'
import { findUnsynced } from './unsynced.ts'
import { findNeededUntil, updateEntries } from './update.ts'
import type { EntryResult, EntryResults, EntryVerifier, RefreshedCount } from './verdicts.ts'

// One round of a refresh verifies the images, asks the functions, and computes what to write.

/** What a refresh needs besides the files and the cluster. */
export interface RefreshPorts extends Pick<ConfirmOptions, 'version' | 'build' | 'fetchKeys'> {
  /** Each call must verify again, and must not use verdicts that were cached before the call. */
  verify: EntryVerifier
  /** Epoch milliseconds. */
  now: () => number
  /**
   * Set for a sync from the command line, whose main job is the webhooks. Some failures are then
   * only warnings: the sync may come before the deployment, its login may leave the verified list
   * to the controller, or the binding may have been deleted on purpose.
   */
  isOptional?: boolean
}

export interface RefreshOptions extends ConfirmOptions, RefreshPorts {
  /**
   * `dry-run` verifies the images, but writes nothing. `check` only reads the verified list.
   * Defaults to `apply`.
   */
  mode?: 'apply' | 'dry-run' | 'check'
  /**
   * Whether one of the cluster's webhooks looks up this hash. If the function is absent, every
   * stored hash is assumed to be in use.
   */
  isAsked?: ((hash: string) => boolean) | undefined
  /** This run has brought the cluster's webhooks to the files. */
  isSynced?: boolean | undefined
  /** This run writes the webhooks next, so it does not advise a sync. */
  willSync?: boolean | undefined
}

export interface RefreshRun extends RefreshOptions {
  store: StoreOfList
  /** What a round needs of `MapRefresh`. */
  map: {
    readonly tags: readonly MappedTag[]
    foresee(update: MapUpdate): readonly MappedTag[] | undefined
  }
}

/** What one verification has found, and the entries that follow from it. */
export interface Round {
  files: Lists
  stored: StoredList
  results: EntryResults
  functions: Confirmation
  /** Whether the functions still run the policies of a hash. */
  isDeployedHash: (hash: string) => boolean
  entries: Entry[]
  leftOut: Entry[]
  neededUntil: number | undefined
  unsynced: string | undefined
  forecast: string | undefined
  /** The list has entries, but at least one hash that the project's files need has none. */
  lacksOwnHash: boolean
}

export async function verifyRound(
  run: RefreshRun,
  files: Lists,
  stored: StoredList,
  warn: (message: string) => void,
): Promise<Round> {
  // This comes before the verification, so that no entry outlasts the time that it was verified for.
  const clock = readClock(run)
  const hashes = new Set(stored.entries.map(({ hash }) => hash))
  const inUse = [...hashes].filter((hash) => run.isAsked?.(hash) ?? true)
  const all = await addOlderLists(files, inUse)
  const withCopies = await carryPastSigners(run, files, stored, clock.now)
  const carried = carryOver(withCopies, files.lists, clock.now)
  const found = addValidatingPolicyEntries(
    await run.verify(all.lists, carried, run.map.tags).catch(toEmptyResults),
    all,
  )
  const update = (kept: readonly Entry[], isConfirmed: boolean) => {
    // The command line may lack the functions' credentials, and an unconfirmed refresh could not add
    // a removed entry again. In both cases, missing credentials remove nothing.
    const seen = run.isOptional || !isConfirmed ? treatMissingLoginAsOutage(found) : found
    const results = isConfirmed ? seen : passUntilExpiry(seen, kept)
    const validity = isConfirmed ? getValidity(clock) : undefined
    const changed = updateEntries(kept, { results, hashes: listHashes(files), validity })
    const neededUntil = findNeededUntil(changed.entries, results, stored.neededUntil)
    return { ...changed, results, neededUntil }
  }
  const known = listHashes(all)
  const renewed = update(
    carried.filter(({ hash }) => known.includes(hash)),
    true,
  )
  const mapped = run.map.foresee({ ...renewed, hashes: listHashes(files) })
  const count =
    run.mode === 'dry-run' ? undefined : await countWorkloads(run, { ...renewed, mapped }, warn)
  // The functions are asked last, because a deployment may replace them while images are verified.
  const functions = await confirmFiles(run)
  const running = describeRunning(run)
  const isDeployedHash = createHashFilter(functions, stored, { hashes: known, running })
  const isConfirmed = functions.refusal === undefined
  const updated = isConfirmed
    ? renewed
    : update(
        stored.entries.filter(({ hash }) => isDeployedHash(hash)),
        false,
      )
  // While the functions are down, the last count stays, and is valid as long as its entries are.
  const forecast = isConfirmed
    ? count &&
      formatForecast(
        run,
        files,
        { ...renewed, count, mapped: mapped ?? run.map.tags },
        { stored: stored.forecast, now: clock.now },
      )
    : stored.forecast
  const served = new Set(updated.entries.map(({ hash }) => hash))
  const lacksOwnHash = served.size > 0 && listHashes(files).some((hash) => !served.has(hash))
  const unsynced = await findUnsynced(run, files, { ...updated, stored, functions })
  const inputs = { files, stored, functions, isDeployedHash }
  return { ...updated, ...inputs, unsynced, forecast, lacksOwnHash }
}

/** A count that fails must not keep the entries from being renewed or revoked. */
async function countWorkloads(
  run: RefreshRun,
  {
    entries,
    results,
    mapped,
  }: Pick<Round, 'entries' | 'results'> & { mapped: readonly MappedTag[] | undefined },
  warn: (message: string) => void,
): Promise<RefreshedCount | undefined> {
  try {
    return await results.count?.(run, entries, mapped)
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'counting')
    warn(`the workloads that would come back were not counted: ${message}`)
    return undefined
  }
}

/**
 * Adds a passing entry for each webhook of ValidatingPolicies. The API server evaluates those
 * policies itself, so the entry only confirms that the functions still run them.
 */
export function addValidatingPolicyEntries(
  results: EntryResults,
  { passing }: Lists,
): EntryResults {
  const verdict = { status: 'pass', isUncovered: true } as const
  const current = passing.map(({ hash }) => ({ hash, name: CURRENT_NAME, workloads: [], verdict }))
  return { ...results, entries: [...results.entries, ...current] }
}

/**
 * While the functions are down, nothing is renewed. So a comparison with the time only has to keep
 * its result until the stored entry expires.
 */
function passUntilExpiry(results: EntryResults, stored: readonly Entry[]): EntryResults {
  const ends = new Map(stored.map((entry) => [getEntryKey(entry), entry.until]))
  const entries = results.entries.map((entry): EntryResult => {
    const { verdict } = entry
    const end = ends.get(getEntryKey(entry)) ?? Number.POSITIVE_INFINITY
    const lasts = verdict.status === 'rejected' && end <= (verdict.passesUntil ?? 0)
    return lasts ? { ...entry, verdict: { status: 'pass' } } : entry
  })
  return { ...results, entries }
}

/** Treats missing credentials as an outage, which keeps an entry but does not renew it. */
function treatMissingLoginAsOutage(results: EntryResults): EntryResults {
  const entries = results.entries.map((entry): EntryResult => {
    const { verdict } = entry
    return verdict.status === 'rejected' && verdict.lacksLogin
      ? { ...entry, verdict: { ...verdict, status: 'unavailable' } }
      : entry
  })
  return { ...results, entries }
}

/**
 * Turns a failure into an empty result, because entries of replaced policies must still be removed.
 */
function toEmptyResults(thrown: unknown): EntryResults {
  const { message } = toAdmissionError(thrown, 'verifying')
  return { entries: [], isComplete: false, gaps: [message] }
}

/**
 * Returns a test of whether the functions still run the policies of a hash. They do not report
 * those hashes. But the stored hashes are current as long as the functions report the same policy
 * set and settings as when the role was written.
 */
function createHashFilter(
  { running, refusal }: Confirmation,
  stored: StoredList,
  files: { hashes: readonly string[]; running: string },
): Round['isDeployedHash'] {
  if (refusal === undefined) return (hash) => files.hashes.includes(hash)
  return (hash) =>
    running.every(
      (each) => each === stored.running || (each === files.running && files.hashes.includes(hash)),
    )
}
