import { WRITE_TIMEOUT_MS } from '../../../limits/api-server.ts'
import { MAX_TIMEOUT_SECONDS } from '../../../limits/review.ts'
import type { Entry } from '../entries.ts'
import { isReinvoked } from '../mutating.ts'
import { maySelectBoth } from '../selectors.ts'
import { mutates } from '../sources.ts'
import {
  enforcesNothing,
  getTimeout,
  type OpenLimit,
  type Shortened,
  TRIAL_MUTATE_SECONDS,
  type TrialLimits,
} from '../timeout.ts'
import type { WebhookOptions } from '../types.ts'
import { matchesWorkload, PODS } from '../workloads.ts'

// If the network drops packets, a Pod waits for each webhook that fails open until its timeout. It
// comes back only if all of them together end before the API server gives up on the request.

/** What the webhooks of one request may take, in seconds. The rest is for the API server's own work. */
export const REQUEST_SECONDS = WRITE_TIMEOUT_MS / 1000 - 2

/** A twin with fewer seconds would often fail open while the functions are up. */
const MIN_TWIN_SECONDS = 3

/** The API server calls a webhook that pins once more if the Pod has changed since. */
export const ROUNDS = 2

const SHORTEST: TrialLimits = { mutate: 1, validate: 1 }

/**
 * The limits that are tried for the trials, in this order. Validate keeps the usual timeout for as
 * long as possible, since it reports what a trial finds. It cannot keep a longer one: 30 seconds
 * there would leave nothing to a twin, however short the trial's mutate.
 */
const TRIAL_LIMITS: readonly TrialLimits[] = [
  { mutate: TRIAL_MUTATE_SECONDS, validate: 10 },
  { mutate: 4, validate: 10 },
  { mutate: 3, validate: 10 },
  { mutate: 3, validate: 5 },
  { mutate: 2, validate: 5 },
  ...[5, 4, 3, 2].map((validate) => ({ mutate: 1, validate })),
]

/** The webhooks that a Pod may have to wait for. */
export interface Waits {
  /** Those that fail open. */
  open: Record<'mutating' | 'pinning' | 'validating', readonly Entry[]>
  /** Those of mutate, in sets of which one Pod meets at most one. */
  inTurn: readonly (readonly Entry[])[]
  options: WebhookOptions
  shortened?: Shortened | undefined
}

/** Puts webhooks that no Pod meets together into one set, as those of different namespaces. */
export function groupExclusive(entries: readonly Entry[]): Entry[][] {
  const sets: Entry[][] = []
  for (const entry of entries) {
    const set = sets.find(
      (each) => !each.some((other) => maySelectBoth(entry.selectors, other.selectors)),
    )
    if (set) set.push(entry)
    else sets.push([entry])
  }
  return sets
}

export function failsOpen({ identity }: Entry): boolean {
  return identity.failure === 'ignore'
}

/** The webhooks for whose Pods the trials have to leave time. */
interface Protected {
  /** Those that need a twin for the digest map. */
  mapped: readonly Entry[]
  /** Those that fail closed and need a twin for exempt tags. */
  ofExempt: readonly Entry[]
  /** All that fail closed and need a twin. */
  twinned: readonly Entry[]
  /** The validating webhooks of new Pods. */
  ofPods: readonly Entry[]
}

/**
 * Reserves the time of the twins, and gives the rest to the trials. Each twin gets as long as a trial
 * has in mutate, unless even the shortest trials leave less. The trials that a Pod of the digest map
 * can meet are always limited, and the others only if a twin or a listed Pod would run out of time.
 */
export function shortenTrials(needs: Protected, waits: Waits): Shortened {
  const { mapped, twinned, ofPods } = needs
  const trials = [...waits.open.pinning, ...waits.open.validating].filter(enforcesNothing)
  const selectBeside = (entries: readonly Entry[]) =>
    new Set(
      trials
        .filter((trial) => entries.some((entry) => maySharePod(entry, trial)))
        .flatMap((trial) => trial.sources),
    )
  const besideTwins = selectBeside(twinned)
  const all = selectBeside([...mapped, ...twinned, ...ofPods])
  const ofTrials = { limits: SHORTEST, sources: all, besideTwins }
  const open = limitOpen(needs, { ...waits, shortened: ofTrials })
  const shortest = { ...ofTrials, open }
  if (all.size === 0) return shortest
  const getSeconds = (entry: Entry, shortened: Shortened) =>
    fitTimeout(entry, twinned, { ...waits, shortened }) ?? 0
  const isEnough = (tried: Shortened) =>
    twinned.every((entry) => {
      const reserved = Math.max(MIN_TWIN_SECONDS, tried.limits.mutate)
      return getSeconds(entry, tried) >= Math.min(reserved, getSeconds(entry, shortest))
    }) &&
    ofPods.every((entry) => isInTime(entry, waits, tried) || !isInTime(entry, waits, shortest))
  // Where no trial is limited, a twin does not have to make do with less than the longest limit.
  const listTried = (sources: Shortened['sources']) =>
    TRIAL_LIMITS.filter((_, at) => at === 0 || sources.size > 0).map((limits) => ({
      limits,
      sources,
      besideTwins,
      open,
    }))
  return [selectBeside(mapped), all].flatMap(listTried).find(isEnough) ?? shortest
}

/**
 * Finds the longest timeout for the webhooks that deny or mutate, and fail open. They admit more with
 * it, so they are limited only if their sum would stop a Pod, or leave no twin for its exempt tags.
 */
function limitOpen(
  { ofPods, ofExempt }: Pick<Protected, 'ofPods' | 'ofExempt'>,
  waits: Waits & { shortened: Shortened },
): OpenLimit | undefined {
  const enforcing = Object.values(waits.open)
    .flat()
    .filter((each) => !enforcesNothing(each))
  if (enforcing.length === 0) return undefined
  const listLate = (open?: OpenLimit, among = [...ofPods, ...ofExempt]) => {
    const shortened = { ...waits.shortened, open }
    return among.filter((entry) =>
      ofExempt.includes(entry)
        ? fitTimeout(entry, ofExempt, { ...waits, shortened }) === undefined
        : !isInTime(entry, waits, shortened),
    )
  }
  const toSources = (some: readonly Entry[]) => new Set(some.flatMap((each) => each.sources))
  const hopeless = listLate({ seconds: 1, sources: toSources(enforcing) })
  const late = listLate().filter((entry) => !hopeless.includes(entry))
  if (late.length === 0) return undefined
  const sources = toSources(enforcing.filter((each) => late.some((one) => maySharePod(one, each))))
  let seconds = MAX_TIMEOUT_SECONDS
  while (seconds > 1 && listLate({ seconds, sources }, late).length > 0) seconds--
  return { seconds, sources }
}

function isInTime(entry: Entry, waits: Waits, shortened: Shortened): boolean {
  return getSecondsLeft(entry, { ...waits, shortened }) >= 0
}

/** Shares the time that the open webhooks leave among the twins that one Pod can meet. */
export function fitTimeout(
  entry: Entry,
  twinned: readonly Entry[],
  waits: Waits,
): number | undefined {
  const twins = twinned.filter((other) => maySharePod(entry, other))
  const share = Math.floor(getSecondsLeft(entry, waits) / ROUNDS / Math.max(1, twins.length))
  const own = getTimeout(entry, 'mutate', waits.options, waits.shortened)
  return share < Math.min(own, MIN_TWIN_SECONDS) ? undefined : Math.min(own, share)
}

/**
 * What the open webhooks leave of the request of a Pod that this webhook selects. A webhook that fails
 * closed takes none of it, because a Pod that comes back skips that webhook.
 */
function getSecondsLeft(entry: Entry, { open, inTurn, options, shortened }: Waits): number {
  const getLongest = (others: readonly Entry[], getSeconds: (each: Entry) => number) =>
    Math.max(0, ...others.filter((other) => maySharePod(entry, other)).map(getSeconds))
  const inMutate = (each: Entry) =>
    getTimeout(each, 'mutate', options, shortened) *
    (each.sources.some(mutates) && !isReinvoked(each) ? 1 : ROUNDS)
  const waits = [
    ...inTurn.map((set) => getLongest(set, inMutate)),
    // Validating webhooks are called in parallel.
    getLongest(open.validating, (each) => getTimeout(each, 'validate', options, shortened)),
  ]
  return waits.reduce((rest, seconds) => rest - seconds, REQUEST_SECONDS)
}

/** False only if the other webhook gets no new Pod that this one gets. */
export function maySharePod({ selectors }: Entry, other: Entry): boolean {
  return maySelectBoth(selectors, other.selectors) && matchesWorkload(other.rules, PODS, ['CREATE'])
}
