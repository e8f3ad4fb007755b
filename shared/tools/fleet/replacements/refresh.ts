import { toAdmissionError } from '../../../errors.ts'
import { counted } from '../../../numbers.ts'
import { findReplacementLists } from '../../webhook/replacements/cluster.ts'
import type { VerifiedList } from '../../webhook/replacements/lists.ts'
import { VERIFIED_BINDING } from '../../webhook/replacements/names.ts'
import { type Asker, type Confirmation, confirmFiles, describeRunning } from './confirm.ts'
import { isUnverified, type ListResult, listChanges } from './result.ts'
import {
  type Entry,
  findFirstEnd,
  getEntryKey,
  getValidity,
  isListBound,
  type StoredList,
} from './role.ts'
import { describeSetup, KEEPS_CHANGING, ListStore, NoRightError, THE_ROLE } from './store.ts'
import { dropRejected, updateEntries } from './update.ts'
import type { EntryJudge, JudgedEntries, JudgedEntry } from './verdicts.ts'

/** How often a refresh verifies, when another one writes in the meantime. */
const MAX_ROUNDS = 2

/** What a refresh needs besides the files and the cluster. */
export interface RefreshPorts extends Pick<Asker, 'version' | 'build' | 'fetchKeys'> {
  /** Each call must verify anew, with no verdict from before that call. */
  judge: EntryJudge
  /** Epoch milliseconds. */
  now: () => number
  /**
   * Set for a sync by hand, whose job is the webhooks. It may come before the deployment, with a
   * login that leaves the list to the controller, or after the binding was deleted on purpose.
   */
  isOptional?: boolean
}

export interface RefreshOptions extends Asker, RefreshPorts {
  /** `dry-run` verifies and writes nothing. `check` only reads the list. Defaults to `apply`. */
  mode?: 'apply' | 'dry-run' | 'check'
}

interface Run extends RefreshOptions {
  store: ListStore
  result: ListResult
}

/** What one verification has found, and the entries that follow from it. */
interface Round {
  stored: StoredList
  judged: JudgedEntries
  functions: Confirmation
  /** Whether the functions still run the policies of a hash. */
  isRun: (hash: string) => boolean
  entries: Entry[]
  leftOut: Entry[]
}

/**
 * Verifies a cluster's workloads, and writes what has passed into its list. The rules are in
 * docs/reference/replacements.md. It reports failures and never throws.
 */
export async function refreshList(options: RefreshOptions): Promise<ListResult> {
  const store = new ListStore(options)
  const result: ListResult = { status: 'skipped', written: false, warnings: [], errors: [] }
  const run = { ...options, store, result }
  let entries: readonly Entry[] | undefined
  try {
    entries = run.mode === 'check' ? (await readTrusted(run)).entries : await refresh(run)
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'refreshing the list')
    report(run, message, { isExcusable: thrown instanceof NoRightError })
    entries = store.known === null ? [] : store.known?.entries
  }
  if (store.known) await checkBinding(run)
  const end = findFirstEnd(entries ?? [])
  return {
    ...result,
    ...(result.errors.length > 0 && { status: 'failed' }),
    written: store.hasWritten,
    ...(entries && { entries: entries.length }),
    ...(end !== undefined && { until: new Date(end).toISOString().replace('.000', '') }),
  }
}

/** Returns the entries that the list has afterwards. */
async function refresh(run: Run): Promise<Entry[]> {
  const { store, result, mode } = run
  const { lists } = await findReplacementLists(run)
  if (lists.length === 0)
    result.warnings.push(
      'no webhook of these policies can skip Pods: `countersign status` says why',
    )
  for (let count = 1; ; count++) {
    // The role is read first, so that a removal after any of the verdicts makes the write fail.
    const stored = await readTrusted(run)
    if (mode !== 'dry-run') await store.checkRight()
    const round = await judgeRound(run, lists, stored)
    const isConfirmed = round.functions.refusal === undefined
    const running = isConfirmed ? describeRunning(run) : stored.running
    if (mode === 'dry-run' || (await store.write(stored, round.entries, running)))
      return reportRound(run, round, round.entries)
    // A pass may be older than the other writer's rejection. A removal is always safe.
    const current = await store.remove((each) => dropRevoked(each, round))
    const isDone = !isConfirmed || covers(current, round.entries)
    if (!isDone && count < MAX_ROUNDS) continue
    if (!isDone) report(run, `nothing was added or renewed, because ${KEEPS_CHANGING}`)
    return reportRound(run, round, current)
  }
}

async function readTrusted({ store, result }: Run): Promise<StoredList> {
  const stored = await store.read()
  if (stored.edited !== undefined)
    result.warnings.push(`${THE_ROLE} was found with ${stored.edited}, which a refresh removes`)
  return stored
}

async function judgeRound(
  run: Run,
  lists: readonly VerifiedList[],
  stored: StoredList,
): Promise<Round> {
  const hours = getValidity(run.store.clock())
  const hashes = lists.map(({ hash }) => hash)
  const found = await run.judge(lists, stored.entries).catch(toNoVerdicts)
  // They are asked last, because a deployment may replace them while images are verified.
  const functions = await confirmFiles(run)
  // A sync by hand may run with any login, and what is removed now could not be added again.
  const judged = run.isOptional || functions.refusal !== undefined ? excuseLogin(found) : found
  const isRun = createHashFilter(functions, stored, { hashes, running: describeRunning(run) })
  const kept = stored.entries.filter(({ hash }) => isRun(hash))
  const validity = functions.refusal === undefined ? hours : undefined
  return { ...updateEntries(kept, { judged, hashes, validity }), stored, judged, functions, isRun }
}

/** Takes the want of a login for an outage, which keeps an entry and does not extend it. */
function excuseLogin(judged: JudgedEntries): JudgedEntries {
  const entries = judged.entries.map((entry): JudgedEntry => {
    const { verdict } = entry
    return verdict.status === 'rejected' && verdict.lacksLogin
      ? { ...entry, verdict: { ...verdict, status: 'unavailable' } }
      : entry
  })
  return { ...judged, entries }
}

/** The entries of replaced policies have to go even if nothing could be verified. */
function toNoVerdicts(thrown: unknown): JudgedEntries {
  const { message } = toAdmissionError(thrown, 'verifying')
  return { entries: [], isComplete: false, gaps: [message] }
}

/**
 * The functions report no hashes of lists. But they run those in the role for as long as they
 * report what they did when it was written.
 */
function createHashFilter(
  { running, refusal }: Confirmation,
  stored: StoredList,
  files: { hashes: readonly string[]; running: string },
): Round['isRun'] {
  if (refusal === undefined) return (hash) => files.hashes.includes(hash)
  return (hash) =>
    running.every(
      (each) => each === stored.running || (each === files.running && files.hashes.includes(hash)),
    )
}

function dropRevoked(current: StoredList, { stored, judged, isRun }: Round): Entry[] {
  // A writer that has recorded other functions may have asked them later.
  const isNewer = current.running !== stored.running
  return dropRejected(current.entries, judged).filter(({ hash }) => isNewer || isRun(hash))
}

/** True if the other writer has done this refresh's work. */
function covers(current: readonly Entry[], wanted: readonly Entry[]): boolean {
  const ends = new Map(current.map((entry) => [getEntryKey(entry), entry.until]))
  return wanted.every((entry) => (ends.get(getEntryKey(entry)) ?? 0) >= entry.until)
}

function reportRound(run: Run, round: Round, entries: Entry[]): Entry[] {
  const { stored, judged, functions } = round
  const { result } = run
  const changes = listChanges(stored.entries, entries, round)
  Object.assign(result, changes, { functions: functions.state })
  if (functions.refusal === undefined)
    result.status = changes.unverified.length + changes.leftOut.length > 0 ? 'partial' : 'refreshed'
  else
    report(run, `nothing was added or renewed, because ${functions.refusal}`, {
      isExcusable: functions.hasOtherFiles === true,
    })
  for (const gap of judged.gaps) report(run, `not every workload was verified: ${gap}`)
  const listed = new Set(stored.entries.map(getEntryKey))
  const unverified = judged.entries.filter(isUnverified)
  const lost = unverified.filter((entry) => listed.has(getEntryKey(entry)))
  const hasPass = judged.entries.some(
    ({ verdict }) => verdict.status === 'pass' && !verdict.isUncovered,
  )
  // One workload whose registry is always out of reach must not fail every refresh.
  const failed = hasPass ? lost : unverified
  if (failed.length > 0)
    report(
      run,
      `${counted(failed.length, 'entry', 'entries')} could not be verified: unless a service is down or a key was disabled, give this login the access to registries and keys that the functions have`,
    )
  return entries
}

async function checkBinding(run: Run): Promise<void> {
  const isBound = await isListBound(run.client).catch(() => undefined)
  if (isBound !== undefined) run.result.isBound = isBound
  if (isBound !== false) return
  const message = `ClusterRoleBinding ${VERIFIED_BINDING} is missing or changed, so no Pod is skipped: unless that is meant, ${describeSetup(run.cluster)}`
  report(run, message, { isExcusable: true })
}

function report({ result, mode, isOptional }: Run, message: string, { isExcusable = false } = {}) {
  const isWarning = mode === 'check' || (isOptional && isExcusable)
  result[isWarning ? 'warnings' : 'errors'].push(message)
}
