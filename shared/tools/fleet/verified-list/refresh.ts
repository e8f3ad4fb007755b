import { toAdmissionError } from '../../../errors.ts'
import { counted } from '../../../numbers.ts'
import { countOwnedTags } from '../../webhook/digest-map/format.ts'
import { findVerifiedLists } from '../../webhook/verified-list/cluster.ts'
import { VERIFIED_BINDING, VERIFIED_ROLE } from '../../webhook/verified-list/names.ts'
import { MapRefresh } from '../digest-map/refresh.ts'
import { describeChanging, describeSetup, NoRightError } from '../role-store.ts'
import { recordSigners } from './added-signers.ts'
import { describeRunning } from './confirm.ts'
import { isLate } from './late.ts'
import { isUnverified, type ListResult, listChanges, type RefreshProblem } from './result.ts'
import {
  type Entry,
  findFirstEnd,
  formatEnd,
  getEntryKey,
  isListBound,
  type StoredList,
} from './role.ts'
import { type RefreshOptions, type RefreshRun, type Round, verifyRound } from './round.ts'
import { openList, type StoreOfList, THE_ROLE } from './store.ts'
import { describeUnsynced } from './unsynced.ts'
import { dropRejected, listUnused } from './update.ts'

export type { RefreshOptions, RefreshPorts } from './round.ts'

/** How many times a refresh is attempted if another refresh writes in the meantime. */
const MAX_ROUNDS = 2

/** The entries of the verified list after the last attempt, and the problems of that attempt. */
interface Outcome {
  entries: readonly Entry[] | undefined
  neededUntil?: number | undefined
  summary?: Partial<ListResult>
  problems: RefreshProblem[]
}

/**
 * Verifies a cluster's workloads, and writes what has passed into its verified list and its digest
 * map. The rules are in docs/reference/verified-list.md. It reports failures and never throws.
 */
export async function refreshList(options: RefreshOptions): Promise<ListResult> {
  const store = openList(options)
  const run = { ...options, store, map: new MapRefresh(options) }
  // These warnings are collected separately, so that they are reported even if a later step throws.
  const early: RefreshProblem[] = []
  const warn = (message: string) => early.push({ level: 'warning', message })
  // What was rejected leaves the map even if the list could not be written.
  const rounds: Round[] = []
  const { entries, neededUntil, summary, problems } = await refresh(run, warn, rounds).catch(
    (thrown: unknown) => describeFailure(thrown, store),
  )
  const map = await run.map.finish(rounds.at(-1), store)
  const isBound = store.known ? await isListBound(run.client).catch(() => undefined) : undefined
  const unbound = isBound === false ? [describeUnbound(run)] : []
  const all = [...early, ...problems, ...unbound, ...map.problems]
  const isWarning = ({ level }: RefreshProblem) =>
    level === 'warning' || run.mode === 'check' || (level === 'excusable' && run.isOptional)
  const errors = all.filter((each) => !isWarning(each)).map(({ message }) => message)
  const end = findFirstEnd(entries ?? [], neededUntil)
  return {
    status: 'skipped',
    written: store.hasWritten || map.hasWritten,
    warnings: all.filter(isWarning).map(({ message }) => message),
    errors,
    ...summary,
    ...(summary?.status && map.problems.length > 0 && { status: 'partial' }),
    ...(errors.length > 0 && { status: 'failed' }),
    ...(isBound !== undefined && { isBound }),
    ...(entries && { entries: entries.length }),
    ...(end !== undefined && { until: formatEnd(end) }),
    ...(map.contents && { mappedTags: countOwnedTags(map.contents.tags) }),
  }
}

async function refresh(
  run: RefreshRun & { map: MapRefresh },
  warn: (message: string) => void,
  rounds: Round[],
): Promise<Outcome> {
  const { store, map, mode } = run
  const read = async () => {
    const stored = await store.read()
    if (stored.edited !== undefined)
      warn(`${THE_ROLE} was found with ${stored.edited}, which a refresh removes`)
    return stored
  }
  if (mode === 'check') {
    const stored = await read()
    await map.open()
    return { ...stored, problems: [] }
  }
  const files = await findVerifiedLists(run)
  if (files.lists.length + files.passing.length === 0)
    warn(
      "none of these policies' webhooks can use the verified list: `countersign status` says why",
    )
  for (let count = 1; ; count++) {
    // The role is read before any image is verified. If another refresh then removes an entry, the
    // write below fails with a conflict and cannot restore that entry.
    const stored = await read()
    if (mode !== 'dry-run') await store.checkRight()
    await map.open()
    const round = await verifyRound(run, files, stored, warn)
    rounds.push(round)
    const isConfirmed = round.functions.refusal === undefined
    const running = isConfirmed ? describeRunning(run) : stored.running
    const signers = isConfirmed ? recordSigners(run, files) : stored.signers
    if (mode === 'dry-run' || (await store.write(stored, { ...round, running, signers })))
      return describeRound(run, round, round.entries)
    // Another refresh has written, and may have rejected what passed here. Only removals are safe.
    const { entries: current } = await store.update((each) => ({
      ...each,
      entries: dropRevoked(each, round),
    }))
    const outcome = describeRound(run, round, current)
    if (!isConfirmed || includesAllEntries(current, round.entries)) return outcome
    if (count < MAX_ROUNDS) continue
    const message = `nothing was added or renewed, because ${describeChanging(VERIFIED_ROLE)}`
    return { ...outcome, problems: [{ level: 'error', message }, ...outcome.problems] }
  }
}

function describeFailure(thrown: unknown, { known }: StoreOfList): Outcome {
  const { message } = toAdmissionError(thrown, 'refreshing the verified list')
  const level = thrown instanceof NoRightError ? 'excusable' : 'error'
  const entries = known === null ? [] : known?.entries
  return { entries, neededUntil: known?.neededUntil, problems: [{ level, message }] }
}

function dropRevoked(current: StoredList, { stored, results, isDeployedHash }: Round): Entry[] {
  // If the other refresh recorded another deployment, its knowledge may be newer than ours.
  const isNewer = current.running !== stored.running
  return dropRejected(current.entries, results).filter(
    ({ hash }) => isNewer || isDeployedHash(hash),
  )
}

/** True if the verified list already has every wanted entry, and none of them expires earlier. */
function includesAllEntries(current: readonly Entry[], wanted: readonly Entry[]): boolean {
  const ends = new Map(current.map((entry) => [getEntryKey(entry), entry.until]))
  return wanted.every((entry) => (ends.get(getEntryKey(entry)) ?? 0) >= entry.until)
}

const NOT_DEPLOYED: RefreshProblem = {
  level: 'warning',
  message:
    'the verified list was written for other policies or exceptions, so with the webhooks from these files no Pod can be replaced during an outage: deploy these files, and run `countersign sync` again',
}

function describeRound(run: RefreshRun, round: Round, entries: readonly Entry[]): Outcome {
  const { stored, functions, neededUntil } = round
  // The registry or the credentials of a deleted workload may be gone too, so an unused entry that
  // cannot be verified is not reported.
  const unverifiable = new Set(listUnused(round.results).filter(isUnverified))
  const reported = round.results.entries.filter((entry) => !unverifiable.has(entry))
  const results = { ...round.results, entries: reported }
  const { state, refusal, hasOtherFiles } = functions
  const changes = listChanges(stored.entries, entries, { ...round, results })
  const needsSync = refusal === undefined && round.unsynced !== undefined && !run.willSync
  const isPartial = needsSync || changes.unverified.length + changes.leftOut.length > 0
  const status = isPartial ? 'partial' : 'refreshed'
  const summary: Partial<ListResult> = {
    ...changes,
    functions: state,
    ...(refusal === undefined && { status }),
    ...(needsSync && { needsSync }),
  }
  const problems: RefreshProblem[] = []
  if (needsSync) problems.push({ level: 'warning', message: describeUnsynced(run.cluster) })
  if (refusal !== undefined) {
    const message = `nothing was added or renewed, because ${refusal}`
    problems.push({ level: hasOtherFiles ? 'excusable' : 'error', message })
    if (hasOtherFiles && round.lacksOwnHash) problems.push(NOT_DEPLOYED)
  }
  for (const gap of results.gaps)
    problems.push({ level: 'error', message: `not every workload was verified: ${gap}` })
  const listed = new Set(stored.entries.map(getEntryKey))
  const unverified = results.entries.filter(isUnverified)
  const lost = unverified.filter((entry) => listed.has(getEntryKey(entry)))
  const hasPass = results.entries.some(
    ({ verdict }) => verdict.status === 'pass' && !verdict.isUncovered,
  )
  // One workload whose registry is never reachable must not fail every refresh. So if any image was
  // verified, only the entries that were already on the list count as failures.
  const failures = hasPass ? lost : unverified
  if (results.whyLate !== undefined && unverified.some(isLate)) {
    const late = counted(unverified.filter(isLate).length, 'entry', 'entries')
    const message = `${late} could not be verified, because ${results.whyLate}`
    problems.push({ level: failures.some(isLate) ? 'error' : 'warning', message })
  }
  const failed = failures.filter((entry) => !isLate(entry))
  if (failed.length > 0) {
    const message = `${counted(failed.length, 'entry', 'entries')} could not be verified. Check that the registries and key services are up, that no key is disabled, and that this refresh has the same access to them as the functions`
    problems.push({ level: 'error', message })
  }
  return { entries, neededUntil, summary, problems }
}

function describeUnbound({ cluster }: RefreshRun): RefreshProblem {
  const message = `ClusterRoleBinding ${VERIFIED_BINDING} is missing or was changed, so the verified list is not used and every Pod needs the functions. Unless you did that on purpose, ${describeSetup(cluster)}`
  return { level: 'excusable', message }
}
